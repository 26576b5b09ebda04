package match_test

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// monthlyBody returns the body of a tier or client with one monthly rule and some more fields.
func monthlyBody(n int, more string) []byte {
	return fmt.Appendf(nil, `{"rules":[{"name":"monthly","algorithm":"fixed_window","limit":%d,"window":"month"%s}]}`, n, more)
}

// hourlyBody is like monthlyBody, for a rule that is no quota. So each tier has its own counters.
func hourlyBody(n int, more string) []byte {
	return fmt.Appendf(nil, `{"rules":[{"name":"hourly","algorithm":"fixed_window","limit":%d,"window":"1h"%s}]}`, n, more)
}

// changedInUse is changed, and keeps the former counters as a node does.
func changedInUse(t *testing.T, s *Set, name EntityName, body []byte) *Set {
	t.Helper()
	next := changed(t, s, map[EntityName][]byte{name: body})
	if list, ok := s.FormerCountersAfter(name, &next.Table, time.Unix(0, 0)); ok {
		return withFormerCounters(next, map[EntityName][]renames.Former{name: list})
	}
	return next
}

func expectCounters(t *testing.T, s *Set, req limit.Request, want string) {
	t.Helper()
	var names []string
	for _, w := range matchAll(t, s, req) {
		c, err := describeCounter(w.Counter)
		if err != nil || c.Shared != (c.Of == EntityName{}) {
			t.Fatalf("%q is %+v, %v", w.Counter, c, err)
		}
		names = append(names, fmt.Sprint(c.Of.Name, "/", c.Rule, c.Values))
	}
	if got := strings.Join(names, " "); got != want {
		t.Errorf("%s in the tier %q is charged to %s, want %s", req.Key, req.Tier, got, want)
	}
}

func TestCounterIsSharedAndKeepsFormerNames(t *testing.T) {
	const shared = `,"counter":"c"`
	free, pro, own := limit.Request{Key: "a", Tier: "free"}, limit.Request{Key: "a", Tier: "pro"}, limit.Request{Key: "b"}
	s := changed(t, new(Set), map[EntityName][]byte{
		tierName("free"): hourlyBody(10, ""), tierName("pro"): hourlyBody(50, ""), clientName("b"): hourlyBody(90, ""),
	})

	s = changedInUse(t, s, tierName("free"), hourlyBody(10, shared))
	expectCounters(t, s, free, "/c[a] free/hourly[a]")
	expectCounters(t, s, pro, "pro/hourly[a]")

	s = changedInUse(t, s, tierName("pro"), hourlyBody(50, shared))
	s = changedInUse(t, s, clientName("b"), hourlyBody(90, shared))
	expectCounters(t, s, free, "/c[a] free/hourly[a] pro/hourly[a]")
	expectCounters(t, s, pro, "/c[a] pro/hourly[a] free/hourly[a]")
	expectCounters(t, s, own, "/c[b] b/hourly[b] free/hourly[b] pro/hourly[b]")

	s = changedInUse(t, s, tierName("free"), hourlyBody(10, `,"counter":"d"`))
	expectCounters(t, s, free, "/d[a] free/hourly[a] pro/hourly[a] /c[a]")
	expectCounters(t, s, pro, "/c[a] pro/hourly[a] free/hourly[a]")
	s = changedInUse(t, s, tierName("free"), hourlyBody(10, ""))
	expectCounters(t, s, free, "free/hourly[a] pro/hourly[a] /c[a] /d[a]")

	s = withFormerCounters(s, map[EntityName][]renames.Former{tierName("free"): nil, tierName("pro"): nil, clientName("b"): nil})
	expectCounters(t, s, pro, "/c[a]")
	expectCounters(t, s, own, "/c[b]")
}

// Usage may be in any counter that a client was charged to, so no change of `counter` may drop one.
func TestLawChangesOfCounterDropNoName(t *testing.T) {
	depth := longtest.Size(3, 4)
	expectNoNameDropped(t, depth, hourlyBody)
	expectNoNameDropped(t, depth, monthlyBody)
}

func expectNoNameDropped(t *testing.T, depth int, bodyOf func(n int, more string) []byte) {
	entities := []EntityName{tierName("free"), tierName("pro"), clientName("b")}
	requests := []limit.Request{{Key: "a", Tier: "free"}, {Key: "a", Tier: "pro"}, {Key: "b"}}
	var explore func(s *Set, history []string)
	explore = func(s *Set, history []string) {
		if len(history) == depth {
			return
		}
		for _, name := range entities {
			for _, counter := range []string{"", `,"counter":"c"`, `,"counter":"d"`} {
				next := changedInUse(t, s, name, bodyOf(10, counter))
				steps := append(slices.Clone(history), name.Name+counter)
				for _, req := range requests {
					after := matchAll(t, next, req)
					for _, w := range matchAll(t, s, req) {
						if IndexOfCounter(after, w.Counter) < 0 {
							t.Fatalf("after %q, %s in the tier %q is no longer charged to %q", steps, req.Key, req.Tier, w.Counter)
						}
					}
				}
				explore(next, steps)
			}
		}
	}
	bodies := map[EntityName][]byte{}
	for _, name := range entities {
		bodies[name] = bodyOf(10, "")
	}
	explore(changed(t, new(Set), bodies), nil)
}

func TestSharedCounterIsChargedOnce(t *testing.T) {
	s := changed(t, new(Set), map[EntityName][]byte{
		tierName(DefaultTier): monthlyBody(10, `,"counter":"c","always":true`), clientName("a"): monthlyBody(90, `,"counter":"c"`),
	})
	if w := match(t, s, limit.Request{Key: "a"}); w.Rule.Limit != 10 {
		t.Errorf("the limit is %d", w.Rule.Limit)
	}
}

func TestSharedCounterKeepsItsAddressLimit(t *testing.T) {
	s := changed(t, new(Set), map[EntityName][]byte{tierName(DefaultTier): monthlyBody(10, `,"counter":"c","by":["attribute org","client"]`)})
	req := limit.Request{Key: "a", Claimed: true, IP: netip.MustParseAddr("192.0.2.1"), Attributes: map[string]string{"org": "o"}}
	expectCounters(t, s, req, "/c[o a] default/monthly[o 192.0.2.1]")
}

func TestGlobalRuleOfASharedCounter(t *testing.T) {
	const global = `,"scope":"global"`
	s := changed(t, new(Set), map[EntityName][]byte{tierName("free"): hourlyBody(10, global)})
	s = changedInUse(t, s, tierName("free"), hourlyBody(10, global+`,"counter":"c"`))
	s = changedInUse(t, s, tierName("pro"), hourlyBody(50, global+`,"counter":"c"`))
	s = changedInUse(t, s, tierName("other"), hourlyBody(70, global))
	other := slices.Collect(s.RulesOf(tierName("other")))[0]
	expectCounters(t, s, limit.Request{Key: "a", Tier: "pro"}, "/c[a] free/hourly[a]")
	for _, w := range matchAll(t, s, limit.Request{Key: "a", Tier: "pro"}) {
		if s.GlobalRules(nil).WithID(w.Counter, w.Rule.ID()) != w.Rule || s.GlobalRules(nil).WithID(w.Counter, other.ID()) != nil || s.GlobalRules(nil).Of(w.Counter) != nil {
			t.Errorf("%q is taken for another rule's counter", w.Counter)
		}
	}
}

// Other regions lend, and reset, only counters whose rule they find.
func TestGlobalRuleOfAFormerCounter(t *testing.T) {
	const global = `,"scope":"global"`
	counters := []string{"", `,"counter":"c"`, `,"counter":"d"`}
	for _, name := range []EntityName{tierName(DefaultTier), clientName("a")} {
		for _, by := range []string{"", `,"by":["attribute org"]`} {
			for i, from := range counters {
				for _, to := range slices.Delete(slices.Clone(counters), i, i+1) {
					s := changed(t, new(Set), map[EntityName][]byte{
						name: hourlyBody(10, global+by+from), tierName("other"): hourlyBody(70, global+by),
					})
					s = changedInUse(t, s, name, hourlyBody(10, global+by+to))
					other := slices.Collect(s.RulesOf(tierName("other")))[0]
					winners := matchAll(t, s, limit.Request{Key: "a", Attributes: map[string]string{"org": "o"}})
					if len(winners) != 2 {
						t.Fatalf("%s from %q to %q: %d counters", name, from, to, len(winners))
					}
					for _, w := range winners {
						found := s.GlobalRules(nil).WithID(w.Counter, w.Rule.ID())
						if found == nil || found.ID() != w.Rule.ID() || s.GlobalRules(nil).WithID(w.Counter, other.ID()) != nil {
							t.Errorf("%s from %q to %q: %q has no rule, or the wrong rule", name, from, to, w.Counter)
						}
					}
				}
			}
		}
	}
}

func TestGlobalRuleAfterAForgottenLimitIsTheHighest(t *testing.T) {
	const global, shared = `,"scope":"global"`, `,"scope":"global","counter":"c"`
	s := changed(t, new(Set), map[EntityName][]byte{tierName("free"): monthlyBody(10, global)})
	s = changedInUse(t, s, tierName("free"), monthlyBody(5, shared))
	expect := func(key string, want int64) {
		t.Helper()
		winners := matchAll(t, s, limit.Request{Key: key, Tier: "free"})
		if len(winners) != 2 {
			t.Fatalf("%s has %d counters, want the shared and the former counter", key, len(winners))
		}
		for _, w := range winners {
			var got int64
			if r := s.GlobalRules(nil).After(nil, w.Counter, 0); r != nil {
				got = r.Limit
			}
			if got != want {
				t.Errorf("%q: found the limit %d, want %d", w.Counter, got, want)
			}
		}
	}
	expect("a", 5)
	s = changedInUse(t, s, tierName("pro"), monthlyBody(5, shared))
	expect("a", 5)
	s = changedInUse(t, s, EntityName{Kind: ClientEntity, Name: "big"}, monthlyBody(90, shared))
	expect("a", 5)
	expect("big", 90)
	s = changedInUse(t, s, tierName("pro"), monthlyBody(50, shared))
	expect("a", 50)
	s = changedInUse(t, s, tierName("local"), monthlyBody(70, `,"counter":"c"`))
	expect("a", 0)
}

func TestGlobalRuleAfterFindsAClientsOwnRule(t *testing.T) {
	const global, shared = `,"scope":"global"`, `,"scope":"global","counter":"c"`
	s := changed(t, new(Set), map[EntityName][]byte{
		clientName("a"): monthlyBody(10, global), clientName("b"): monthlyBody(90, shared),
	})
	s = s.HashingNames(customer.NewNamer(HashedNames, [16]byte{1}))
	s = changedInUse(t, s, clientName("a"), monthlyBody(5, shared))
	for _, secret := range []bool{false, true} {
		winners := matchAll(t, s, limit.Request{Key: "a", Secret: secret})
		if len(winners) != 2 {
			t.Fatalf("secret %t: %d counters, want the shared and the former counter", secret, len(winners))
		}
		for _, w := range winners {
			if r := s.GlobalRules(s.IDsByHash()).After(nil, w.Counter, 0); r == nil || r.Limit != 5 {
				t.Errorf("%q: found %v, want the rule with the limit 5", w.Counter, r)
			}
		}
	}
}

func TestGlobalRuleAfterAChange(t *testing.T) {
	type bodies = map[EntityName][]byte
	quota := func(n int) []byte { return monthlyBody(n, `,"scope":"global","counter":"c"`) }
	free, pro, client := tierName("free"), tierName("pro"), clientName("a")
	inFree := []byte(`{"tier":"free"}`)
	onBillingDay := []byte(`{"tier":"free","billing_day":17}`)
	overridden := []byte(`{"tier":"free","overrides":{"monthly":{"limit":7}}}`)
	for name, c := range map[string]struct {
		before, after bodies // before changes free: 10 and pro: 50
		tier          string // of the request
		want          int64
	}{
		"the request names the tier":      {nil, bodies{free: quota(5)}, "free", 5},
		"another tier is lowered":         {nil, bodies{free: quota(5)}, "pro", 50},
		"the request overrules the entry": {bodies{client: inFree}, bodies{free: quota(5), pro: quota(40)}, "pro", 40},
		"a billing day":                   {bodies{client: onBillingDay}, bodies{free: quota(5)}, "", 5},
		"a new override":                  {bodies{client: inFree}, bodies{client: overridden}, "", 7},
		"the client's own rule":           {bodies{client: quota(30)}, bodies{client: quota(20)}, "", 20},
		"equal limits and an entry":       {bodies{client: inFree, pro: quota(10)}, bodies{free: quota(5)}, "", 5},
		"equal limits and no entry":       {bodies{pro: quota(10)}, bodies{free: quota(5), pro: quota(8)}, "free", 8},
		"an equal limit is raised":        {bodies{pro: quota(10)}, bodies{pro: quota(50)}, "free", 10},
	} {
		t.Run(name, func(t *testing.T) {
			old := changed(t, changed(t, new(Set), bodies{free: quota(10), pro: quota(50)}), c.before)
			w := matchAll(t, old, limit.Request{Key: "a", Tier: c.tier})[0]
			s := changed(t, old, c.after)
			got := s.GlobalRules(nil).After([]*Table{old.AsEarlier()}, w.Counter, w.Rule.ID())
			if got == nil || got.Limit != c.want {
				t.Fatalf("found %+v, want the limit %d", got, c.want)
			}
			if again := s.GlobalRules(nil).After([]*Table{old.AsEarlier()}, w.Counter, got.ID()); again != got {
				t.Errorf("the rule that was found leads to %+v", again)
			}
		})
	}
}

func TestRulesThatCannotShareACounter(t *testing.T) {
	const first = `{"name":"a","counter":"c","algorithm":"fixed_window","limit":5,"window":"1h"}`
	for fields, want := range map[string]string{
		`"algorithm":"fixed_window","window":"1h"`:                                               "both apply to the same requests",
		`"algorithm":"fixed_window","window":"1h","route_pattern":"/a","always":true`:            "both could apply",
		`"algorithm":"fixed_window","window":"1s","route_pattern":"/a"`:                          "another window",
		`"algorithm":"fixed_window","window":"1h","route_pattern":"/a","starts":"first_request"`: "starts or scope",
		`"algorithm":"token_bucket","window":"1h","route_pattern":"/a"`:                          "another algorithm or by",
		`"algorithm":"fixed_window","window":"1h","shadow":true`:                                 "shadow: true",
		`"algorithm":"fixed_window","window":"1h","route_pattern":"/a"`:                          "<nil>",
	} {
		_, err := ParseTierBody("free", []byte(`{"rules":[`+first+`,{"name":"b","counter":"c","limit":5,`+fields+`}]}`), nil)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: the error is %v, want %q", fields, err, want)
		}
	}
}

func TestShadowRuleLeavesItsFormerCounterAlone(t *testing.T) {
	s := changed(t, new(Set), map[EntityName][]byte{tierName("free"): monthlyBody(10, `,"counter":"c"`)})
	s = changedInUse(t, s, tierName("free"), monthlyBody(10, `,"shadow":true`))
	expectCounters(t, s, limit.Request{Key: "a", Tier: "free"}, "free/monthly[a]")
}

func TestFormerCounterLastsAsLongAsItsUsage(t *testing.T) {
	const day = 24 * time.Hour
	free := tierName("free")
	body := func(n int, window, more string) map[EntityName][]byte {
		return map[EntityName][]byte{free: bytes.Replace(monthlyBody(n, more), []byte(`"month"`), []byte(window), 1)}
	}
	s := changed(t, new(Set), body(10, `"day"`, ""))
	s = changedInUse(t, s, free, body(10, `"day"`, `,"counter":"c"`)[free])
	if until := s.Renames().Of(free)[0].Until; until.Before(time.Unix(0, 0).Add(day)) {
		t.Errorf("the former counter of a day is dropped at %v", until)
	}

	later := time.Unix(3600, 0)
	if list, ok := s.FormerCountersAfter(free, &changed(t, s, body(20, `"day"`, `,"counter":"c"`)).Table, later); ok {
		t.Errorf("a higher limit changes the former counters to %v", list)
	}
	list, _ := s.FormerCountersAfter(free, &changed(t, s, body(10, `"month"`, `,"counter":"c"`)).Table, later)
	if len(list) != 1 || list[0].Until.Before(later.Add(31*day)) {
		t.Errorf("with a monthly window, the former counters are %v", list)
	}
}

func TestOverrideCannotGiveOneCounterTwoWindows(t *testing.T) {
	tier := func(counterOfB string) []byte {
		return fmt.Appendf(nil, `{"rules":[
			{"name":"a","route_pattern":"/a","counter":"c","algorithm":"fixed_window","limit":5,"window":"month"},
			{"name":"b","route_pattern":"/b","counter":%q,"algorithm":"fixed_window","limit":5,"window":"month"}]}`, counterOfB)
	}
	client := func(override string) map[EntityName][]byte {
		return map[EntityName][]byte{clientName("acme"): []byte(`{"tier":"pro","overrides":{"a":` + override + `}}`)}
	}
	shared := changed(t, new(Set), map[EntityName][]byte{tierName("pro"): tier("c")})
	for override, want := range map[string]string{
		`{"window":"1s"}`:              "a.window: cannot be overridden",
		`{"timezone":"Europe/Berlin"}`: "a.timezone: cannot be overridden",
		`{"window":"month","limit":9}`: "<nil>",
	} {
		if _, err := shared.With(client(override)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: the error is %v, want %q", override, err, want)
		}
	}

	apart := changed(t, changed(t, shared, map[EntityName][]byte{tierName("pro"): tier("d")}), client(`{"window":"1s"}`))
	joined, warnings := apart.WithLenient(map[EntityName][]byte{tierName("pro"): tier("c")})
	if w := match(t, joined, limit.Request{Key: "acme", Route: "/a"}); w.Rule.Calendar != limit.CalendarMonth || len(warnings) != 1 {
		t.Errorf("once the counter is shared, the rule is %+v, with the warnings %q", w.Rule.Spec, warnings)
	}
}

func TestCounterOfSeveralClientsKeepsTheCalendarMonth(t *testing.T) {
	req := limit.Request{Key: "a", Attributes: map[string]string{"org": "o"}}
	for fields, want := range map[string]uint8{
		`,"by":["attribute org"],"counter":"c"`: 0,
		`,"by":["attribute org"]`:               17,
		`,"counter":"c"`:                        17,
	} {
		body := append([]byte(`{"billing_day":17,`), monthlyBody(10, fields)[1:]...)
		s := changed(t, new(Set), map[EntityName][]byte{clientName("a"): body})
		if got := match(t, s, req).Rule.BillingDay; got != want {
			t.Errorf("%s: months start on day %d, want %d", fields, got, want)
		}
	}
}
