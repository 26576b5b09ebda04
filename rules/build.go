package rules

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/limit"
)

// Rule is a rule written in Go. Its fields correspond to the fields of a rule file, and their zero
// values select the defaults; see docs/rules.md. [PerMinute] and similar functions create common
// rules.
type Rule struct {
	Name         string
	RoutePattern string
	By           []string // "client", "account", "ip", "route", "everyone", "attribute NAME"
	Counter      string   // shares the counters with other rules that have this Counter
	Algorithm    limit.Algorithm
	Limit        int64
	Window       time.Duration
	Calendar     limit.Calendar // an alternative to Window
	Timezone     string
	Starts       limit.Starts
	Burst        int64
	NoDelay      bool // delay: false
	PerRequest   bool // count: requests
	Estimate     int64
	BlockFor     time.Duration
	Unlimited    bool
	Priority     int
	Always       bool
	DenyMissing  bool // on_missing: deny
	OnFailure    limit.OnFailure
	Durability   limit.Durability
	Scope        limit.Scope
	NoJitter     bool // retry_jitter: none
	Shadow       bool

	Costs map[string]int64 // by route pattern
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
	return Entry{name: EntityName{TierEntity, name}, rules: rules}
}

// Client returns the entry for a client, an IP address or a network. The entry assigns a tier, which
// may be empty, and rules that apply only to that client.
func Client(key, tier string, rules ...Rule) Entry {
	return Entry{name: EntityName{ClientEntity, key}, tier: tier, rules: rules}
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

// fields returns those that do not have their default.
func (r *Rule) fields() object {
	o := object{"name": r.Name}
	for _, f := range []struct {
		name  string
		given bool
		value any
	}{
		{"route_pattern", r.RoutePattern != "", r.RoutePattern},
		{"by", len(r.By) > 0, r.By},
		{"counter", r.Counter != "", r.Counter},
		{"algorithm", r.Algorithm != 0, r.Algorithm.String()},
		{"limit", r.Limit != 0 || !r.Unlimited, r.Limit},
		{"window", r.Window != 0 || r.Calendar != limit.NoCalendar, r.window()},
		{"timezone", r.Timezone != "", r.Timezone},
		{"starts", r.Starts != limit.StartsClock, r.Starts.String()},
		{"burst", r.Burst != 0, r.Burst},
		{"delay", r.NoDelay, false},
		{"count", r.PerRequest, count[true]},
		{"costs", len(r.Costs) > 0, r.Costs},
		{"estimate", r.Estimate != 0, r.Estimate},
		{"block_for", r.BlockFor != 0, blockText(r.BlockFor)},
		{"unlimited", r.Unlimited, true},
		{"priority", r.Priority != 0, r.Priority},
		{"always", r.Always, true},
		{"on_missing", r.DenyMissing, onMissing[true]},
		{"on_failure", r.OnFailure != limit.FailLocal, r.OnFailure.String()},
		{"durability", r.Durability != limit.DurabilityAuto, r.Durability.String()},
		{"scope", r.Scope != limit.ScopeRegion, r.Scope.String()},
		{"retry_jitter", r.NoJitter, retryJitter[false]},
		{"shadow", r.Shadow, true},
	} {
		if f.given {
			o[f.name] = f.value
		}
	}
	return o
}

// window names both Calendar and Window if both are given, so that the rule is refused.
func (r *Rule) window() string {
	if r.Window == 0 {
		return r.Calendar.String()
	}
	text := r.Window.String()
	if r.Window%time.Minute == 0 { // as people write it: 1h, not 1h0m0s
		text = strings.Replace(strings.TrimSuffix(text, "0s"), "h0m", "h", 1)
	}
	return strings.TrimSpace(r.Calendar.String() + " " + text)
}
