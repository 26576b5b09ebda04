package live

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status/history"
)

// longestValue is how much of a field's value a sentence shows.
const longestValue = 120

// summarize returns the kind and the action of an item. The action describes the first change, and counts the others.
func (c comparison) summarize(changes []diff.Change) (history.Kind, string) {
	if c.isCleanUp { // the fields of an override end together
		changes = slices.CompactFunc(slices.Clone(changes), func(a, b diff.Change) bool { return a.Entity == b.Entity })
	}
	kind, action := c.actionOf(changes[0])
	isOfOtherKind := func(change diff.Change) bool {
		other, _ := c.actionOf(change)
		return other != kind
	}
	if first := slices.IndexFunc(changes, isOfOtherKind); first > 0 {
		if kind == history.Expiry { // somebody has made the other change
			_, action = c.actionOf(changes[first])
		}
		kind = history.Edit
	}
	more := fmt.Sprintf("%d more changes", len(changes)-1)
	switch {
	case len(changes) == 1:
		return kind, action
	case len(changes) == 2:
		more = "1 more change"
	case len(changes) > mostLines:
		more = fmt.Sprintf("at least %d more changes", mostLines)
	}
	return kind, fmt.Sprintf("%s (and %s)", action, more)
}

func (c comparison) actionOf(change diff.Change) (history.Kind, string) {
	switch {
	case change.Entity.Kind.IsList():
		return c.listAction(change.Entity)
	case isRaise(change.Entity):
		return c.raiseAction(change.Entity)
	case c.isCleanUp:
		return history.Expiry, "a temporary override of " + entityInWords(change.Entity) + " ended"
	}
	return history.Edit, editAction(change)
}

func (c comparison) raiseAction(name rules.EntityName) (history.Kind, string) {
	before, _ := c.from.Raises().Get(name.Name)
	after, exists := c.to.Raises().Get(name.Name)
	limitOf := func(raise rules.Raise) string {
		if raise.Everyone {
			return fmt.Sprintf("the limit %s for everyone", history.Name(raise.Rule))
		}
		return fmt.Sprintf("the limit %s of %s", history.Name(raise.Rule), entryInWords(customerOf(raise)))
	}
	switch {
	case !exists && c.isCleanUp:
		return history.Expiry, fmt.Sprintf("the raise of %s ended at %s", limitOf(before), timeInWords(before.Until))
	case !exists:
		return history.Edit, "ended the raise of " + limitOf(before)
	}
	action := fmt.Sprintf("raised %s to %d", limitOf(after), after.Limit)
	if after.Burst > 0 {
		action += fmt.Sprintf(" with a burst of %d", after.Burst)
	}
	return history.Edit, action + terms(after.Until, after.Reason, "")
}

// listAction describes the change of an entry of blocked or exempt.
func (c comparison) listAction(name rules.EntityName) (history.Kind, string) {
	kind, noun, added, lifted := history.Ban, "ban", "banned", "unbanned"
	if name.Kind == rules.ExemptEntity {
		kind, noun, added, lifted = history.Edit, "exemption", "exempted", "ended the exemption of"
	}
	before, existed := c.from.Lists().Entry(name)
	after, exists := c.to.Lists().Entry(name)
	switch {
	case !existed && !exists: // a summary of longListChanges
		return kind, fmt.Sprintf("changed the list %s from %d to %d entries", name.Kind, c.from.Lists().Len(name.Kind), c.to.Lists().Len(name.Kind))
	case !exists && before.Expired(c.now), c.isCleanUp && !before.Until.IsZero():
		return history.Expiry, fmt.Sprintf("the %s of %s ended at %s", noun, entryInWords(before), timeInWords(before.Until))
	case !exists:
		return kind, lifted + " " + entryInWords(before)
	case existed && !before.Expired(c.now):
		return kind, fmt.Sprintf("changed the %s of %s to last%s", noun, entryInWords(after), terms(after.Until, after.Reason, " indefinitely"))
	}
	return kind, added + " " + entryInWords(after) + terms(after.Until, after.Reason, "")
}

// entryInWords returns whom an entry of a list is about.
func entryInWords(e rules.ListEntry) string {
	var parts []string
	if e.Account != "" {
		parts = append(parts, "the account "+history.Name(e.Account))
	}
	if e.Client != "" {
		parts = append(parts, clientInWords(e.Client))
	}
	if e.IP != "" {
		parts = append(parts, clientInWords(e.IP))
	}
	who := strings.Join(parts, " with ")
	switch {
	case e.Route == "":
		return who
	case who == "":
		return "the route " + history.Name(e.Route)
	}
	return who + " on the route " + history.Name(e.Route)
}

// clientInWords names a client, which is a key, an IP address or a network.
func clientInWords(client string) string {
	if _, err := netip.ParsePrefix(client); err == nil {
		return "the network " + client
	}
	return history.Customer(subjectOfEntry(rules.ListEntry{Client: client}))
}

// terms returns the end and the reason of something temporary. If it has no end, endless takes the end's place.
func terms(until time.Time, reason, endless string) string {
	text := endless
	if !until.IsZero() {
		text = " until " + timeInWords(until)
	}
	if reason != "" {
		text += ": " + reason
	}
	return text
}

func timeInWords(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// editAction describes the change of a tier, a customer, a domain or the regions.
func editAction(change diff.Change) string {
	what := entityInWords(change.Entity)
	from, to := valueInWords(change.From), valueInWords(change.To)
	switch {
	case change.Field == "" && change.Rule != "":
		what = fmt.Sprintf("the rule %s of %s", history.Name(change.Rule), what)
	case change.Field == "tier":
		return fmt.Sprintf("moved %s from %s to %s", what, tierInWords(from), tierInWords(to))
	case change.Field != "":
		field := strings.TrimPrefix(change.Rule+"."+change.Field, ".")
		return fieldAction(field+" of "+what, from, to)
	}
	switch {
	case change.From == "" && change.Entity.Kind.IsCustomer() && change.Rule == "":
		return fmt.Sprintf("added an entry for %s: %s", what, to)
	case change.From == "":
		return "added " + what
	case change.To == "" && change.Entity.Kind.IsCustomer() && change.Rule == "":
		return "deleted the entry of " + what
	case change.To == "":
		return "deleted " + what
	}
	return "changed " + what
}

func fieldAction(field, from, to string) string {
	switch {
	case from == "":
		return fmt.Sprintf("set %s to %s", field, to)
	case to == "":
		return fmt.Sprintf("removed %s, which was %s", field, from)
	}
	return fmt.Sprintf("changed %s from %s to %s", field, from, to)
}

func entityInWords(name rules.EntityName) string {
	switch name.Kind {
	case rules.ClientEntity:
		return clientInWords(name.Name)
	case rules.RegionsEntity:
		return "the list of regions"
	}
	return fmt.Sprintf("the %s %s", name.Kind, history.Name(name.Name))
}

func tierInWords(tier string) string {
	if tier == "" {
		return "no tier"
	}
	return "the tier " + tier
}

// valueInWords returns a JSON value for a sentence: a string without its quotes, and an object as "limit 5, burst 9".
func valueInWords(value string) string {
	var decoded any
	decoder := json.NewDecoder(strings.NewReader(value))
	decoder.UseNumber()
	if decoder.Decode(&decoded) != nil {
		return clip(value, longestValue)
	}
	return clip(strings.Join(fieldsInWords("", decoded), ", "), longestValue)
}

// fieldsInWords returns the path and the value of each field in a decoded JSON value.
func fieldsInWords(path string, value any) (fields []string) {
	switch value := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			fields = append(fields, fieldsInWords(strings.TrimPrefix(path+"."+name, "."), value[name])...)
		}
		return fields
	case []any:
		if len(value) == 0 {
			return nil
		}
	case string:
		return []string{strings.TrimSpace(path + " " + history.Name(value))}
	}
	return []string{strings.TrimSpace(path + " " + string(asJSON(value)))}
}
