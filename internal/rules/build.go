package rules

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// Rule is a rule written in Go. Its fields correspond to the fields of a rule file, and their zero
// values select the defaults; see docs/reference/rules.md. [PerMinute] and similar functions create common
// rules.
type Rule struct {
	Name         string           `field:"name"`
	RoutePattern string           `field:"route_pattern"`
	By           []string         `field:"by"`      // "client", "account", "ip", "route", "everyone", "attribute NAME"
	Counter      string           `field:"counter"` // shares the counters with other rules that have this Counter
	Algorithm    limit.Algorithm  `field:"algorithm"`
	Limit        int64            `field:"limit"`
	Window       time.Duration    `field:"window"`
	Calendar     limit.Calendar   `field:"window"` // an alternative to Window
	Timezone     string           `field:"timezone"`
	Starts       limit.Starts     `field:"starts"`
	Burst        int64            `field:"burst"`
	NoDelay      bool             `field:"delay" value:"false"`
	PerRequest   bool             `field:"count" value:"requests"`
	Estimate     int64            `field:"estimate"`
	BlockFor     time.Duration    `field:"block_for"`
	Unlimited    bool             `field:"unlimited"`
	Priority     int              `field:"priority"`
	Always       bool             `field:"always"`
	DenyMissing  bool             `field:"on_missing" value:"deny"`
	OnFailure    limit.OnFailure  `field:"on_failure"`
	Durability   limit.Durability `field:"durability"`
	Scope        limit.Scope      `field:"scope"`
	NoJitter     bool             `field:"retry_jitter" value:"none"`
	Shadow       bool             `field:"shadow"`

	Costs map[string]int64 `field:"costs"` // by route pattern
}

// Per returns a token bucket rule. A client may use n units at once, and the bucket refills steadily
// at n units per window.
func Per(name string, n int64, window time.Duration) Rule {
	return Rule{Name: name, Algorithm: limit.TokenBucket, Limit: n, Window: window}
}

// PerSecond returns a token bucket rule that allows n units per second; see [Per].
func PerSecond(name string, n int64) Rule { return Per(name, n, time.Second) }

// PerMinute returns a token bucket rule that allows n units per minute; see [Per].
func PerMinute(name string, n int64) Rule { return Per(name, n, time.Minute) }

// PerHour returns a token bucket rule that allows n units per hour; see [Per].
func PerHour(name string, n int64) Rule { return Per(name, n, time.Hour) }

// Paced returns a leaky bucket rule. It lets n requests per window proceed at even intervals, and lets
// up to queue requests wait for their turn.
func Paced(name string, n int64, window time.Duration, queue int64) Rule {
	return Rule{Name: name, Algorithm: limit.LeakyBucket, Limit: n, Window: window, Burst: queue}
}

// AtOnce returns a concurrency limit: a client may have n requests running at the same time.
func AtOnce(name string, n int64) Rule {
	return Rule{Name: name, Algorithm: limit.Concurrency, Limit: n}
}

// For returns a copy of the rule that applies only to routes that match pattern, such as "POST
// /v1/charges".
func (r Rule) For(pattern string) Rule {
	r.RoutePattern = pattern
	return r
}

// CountBy returns a copy of the rule that counts by the given values, such as "ip", instead of by
// client.
func (r Rule) CountBy(by ...string) Rule {
	r.By = by
	return r
}

// Entry is an argument of [New]: a tier, a client, an account, the list of regions, or entries of blocked or exempt.
type Entry struct {
	name    EntityName
	tier    string // of a client or account
	account string // of a client
	rules   []Rule
	regions []Region
	listed  []ListEntry

	overrides  object // of a client or account
	billingDay *int   // of a client or account
}

// Tier returns the entry for a tier. The rules of [DefaultTier] apply to requests without a tier, and
// wherever another tier has no matching rule.
func Tier(name string, rules ...Rule) Entry {
	return Entry{name: EntityName{Kind: TierEntity, Name: name}, rules: rules}
}

// Client returns the entry for a client, an IP address or a network. The entry assigns a tier, which
// may be empty, and rules that apply only to that client.
func Client(key, tier string, rules ...Rule) Entry {
	return Entry{name: EntityName{Kind: ClientEntity, Name: key}, tier: tier, rules: rules}
}

// New compiles tiers and clients into a Set. The result is the same as that of [Parse] for an
// equivalent rule file, and errors use the field names of that file.
func New(entries ...Entry) (*Set, error) {
	file, err := ruleFileOf(entries)
	if err != nil {
		return nil, err
	}
	set, err := Parse("", file)
	if err == nil {
		err = set.Check()
	}
	bad, ok := errors.AsType[*Error](err)
	if !ok {
		return set, err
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
	sections := map[EntityKind]object{TierEntity: {}, ClientEntity: {}, AccountEntity: {}}
	var regions object
	lists := map[EntityKind][]ListEntry{}
	for _, e := range entries {
		if e.name.Kind.IsList() {
			lists[e.name.Kind] = append(lists[e.name.Kind], e.listed...)
			continue
		}
		if e.name.Kind == RegionsEntity {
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
		case e.name.Kind != ClientEntity && e.account != "":
			return nil, fmt.Errorf("the %s %q is in an account; only a client can be", e.name.Kind, e.name.Name)
		case !e.name.Kind.IsCustomer() && (e.overrides != nil || e.billingDay != nil):
			return nil, fmt.Errorf("the tier %q has an override or a billing day; set them on a client", e.name.Name)
		case section[e.name.Name] != nil:
			return nil, fmt.Errorf("the %s %q is given twice; give all its rules at once", e.name.Kind, e.name.Name)
		}
		section[e.name.Name] = e.inFile()
	}
	if len(sections[TierEntity]) == 0 {
		sections[TierEntity][DefaultTier] = []object{} // a file needs a tier
	}
	return json.Marshal(object{
		"tiers": sections[TierEntity], "clients": sections[ClientEntity], "accounts": sections[AccountEntity], "regions": regions,
		"blocked": lists[BlockedEntity], "exempt": lists[ExemptEntity],
	})
}

// inFile returns a tier, client or account as a rule file has it.
func (e *Entry) inFile() any {
	rules := make([]object, len(e.rules))
	for i := range e.rules {
		rules[i] = e.rules[i].fields()
	}
	switch e.name.Kind {
	case ClientEntity:
		return object{"tier": e.tier, "account": e.account, "rules": rules, "overrides": e.overrides, "billing_day": e.billingDay}
	case AccountEntity:
		return object{"tier": e.tier, "overrides": e.overrides, "billing_day": e.billingDay}
	}
	return rules
}

// fields returns those that do not have their default, by the names in their tags.
func (r *Rule) fields() object {
	o := object{"name": r.Name}
	if !r.Unlimited {
		o["limit"] = r.Limit // 0 denies all requests
	}
	rule := reflect.ValueOf(r).Elem()
	for i := range rule.NumField() {
		if v := rule.Field(i); !isUnset(v) {
			tag := rule.Type().Field(i).Tag
			o[tag.Get("field")] = valueInFile(v.Interface(), tag.Get("value"))
		}
	}
	if r.Window != 0 && r.Calendar != limit.NoCalendar { // name both, so that the rule is refused
		o["window"] = r.Calendar.String() + " " + schema.DurationText(r.Window)
	}
	return o
}

func isUnset(v reflect.Value) bool {
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
		return v.Len() == 0
	}
	return v.IsZero()
}

// valueInFile returns the value of a field of Rule as a rule file has it. If the field is a flag, ifSet may say what it
// stands for.
func valueInFile(v any, ifSet string) any {
	if ifSet == "false" {
		return false
	}
	if ifSet != "" {
		return ifSet
	}
	switch v := v.(type) {
	case time.Duration:
		return schema.DurationText(v)
	case fmt.Stringer:
		return v.String()
	}
	return v
}
