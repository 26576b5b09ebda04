package rules

import (
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	internal "github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

// New compiles tiers and clients into a Set. The result is the same as that of [Parse] for an
// equivalent rule file, and errors use the field names of that file.
func New(entries ...Entry) (*Set, error) {
	file, err := ruleFileOf(entries)
	if err != nil {
		return nil, err
	}
	set, err := internal.ParseToStore("", file, upgrade.Measure)
	if err == nil {
		err = set.Check()
	}
	bad, ok := errors.AsType[*schema.Error](err)
	if !ok {
		return internal.Wrap[Set](set), err
	}
	var problems []error // without lines and columns, which nobody has written
	for _, p := range bad.Problems {
		problems = append(problems, fmt.Errorf("%s: %s", p.Field, p.Text))
	}
	return nil, errors.Join(problems...)
}

// MustNew is like [New], but panics if the rules are invalid. Use it for rules that are hard-coded in
// the program.
func MustNew(entries ...Entry) *Set {
	set, err := New(entries...)
	if err != nil {
		panic("rules: " + err.Error())
	}
	return set
}

// object is a JSON object.
type object = map[string]any

// ruleFileOf returns a rule file, so that rules in Go are checked and compiled by the same code as others.
func ruleFileOf(entries []Entry) ([]byte, error) {
	sections := map[schema.EntityKind]object{schema.TierEntity: {}, schema.ClientEntity: {}, schema.AccountEntity: {}}
	var regions object
	lists := map[schema.EntityKind][]schema.ListEntry{}
	for _, e := range entries {
		if e.name.Kind.IsList() {
			lists[e.name.Kind] = append(lists[e.name.Kind], e.listed...)
			continue
		}
		if e.name.Kind == schema.RegionsEntity {
			if regions != nil {
				return nil, errors.New("the regions are given twice; give all at once")
			}
			regions = object{}
			for _, region := range e.regions {
				if regions[region.Name] != nil {
					return nil, fmt.Errorf("the region %q is given twice", region.Name)
				}
				regions[region.Name] = region
			}
			continue
		}
		section := sections[e.name.Kind]
		switch {
		case section == nil:
			return nil, errors.New("an entry is empty; create it with Tier or Client")
		case !utf8.ValidString(e.name.Name):
			return nil, fmt.Errorf("the %s %q is not valid UTF-8", e.name.Kind, e.name.Name)
		case e.name.Kind != schema.ClientEntity && e.account != "":
			return nil, fmt.Errorf("the %s %q is in an account; only a client can be", e.name.Kind, e.name.Name)
		case !e.name.Kind.IsCustomer() && (e.overrides != nil || e.billingDay != nil):
			return nil, fmt.Errorf("the tier %q has an override or a billing day; set them on a client", e.name.Name)
		case section[e.name.Name] != nil:
			return nil, fmt.Errorf("the %s %q is given twice; give all its rules at once", e.name.Kind, e.name.Name)
		}
		section[e.name.Name] = e.inFile()
	}
	if len(sections[schema.TierEntity]) == 0 {
		sections[schema.TierEntity][internal.DefaultTier] = []object{} // a file needs a tier
	}
	return json.Marshal(object{
		"tiers": sections[schema.TierEntity], "clients": sections[schema.ClientEntity], "accounts": sections[schema.AccountEntity], "regions": regions,
		"blocked": lists[schema.BlockedEntity], "exempt": lists[schema.ExemptEntity],
	})
}

// inFile returns a tier, client or account as a rule file has it.
func (e *Entry) inFile() any {
	rules := make([]object, len(e.rules))
	for i := range e.rules {
		rules[i] = e.rules[i].fields()
	}
	switch e.name.Kind {
	case schema.ClientEntity:
		return object{"tier": e.tier, "account": e.account, "rules": rules, "overrides": e.overrides, "billing_day": e.billingDay}
	case schema.AccountEntity:
		return object{"tier": e.tier, "overrides": e.overrides, "billing_day": e.billingDay}
	}
	return rules
}
