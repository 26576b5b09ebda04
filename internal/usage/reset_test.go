package usage_test

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

const manyKinds = `
tiers:
  default:
    - {name: own, always: true, algorithm: fixed_window, limit: 5, window: day}
    - {name: search, route_pattern: GET /search, algorithm: fixed_window, limit: 5, window: day}
    - {name: team, by: [account], algorithm: fixed_window, limit: 5, window: day}
    - {name: all, by: [everyone], algorithm: fixed_window, limit: 5, window: day}
    - {name: page, by: [route], route_pattern: GET /search, algorithm: fixed_window, limit: 5, window: day}
    - {name: ip, by: [ip], algorithm: fixed_window, limit: 5, window: day}
    - {name: slots, always: true, algorithm: concurrency, limit: 5}
    - {name: org, by: [attribute org], on_missing: deny, algorithm: fixed_window, limit: 5, window: day}
clients: {alice: {account: acme}}
`

func TestWhatAResetCovers(t *testing.T) {
	ip := netip.MustParseAddr("192.0.2.1")
	for name, c := range map[string]struct {
		req  limit.Request
		rule string
		want []string
	}{
		"a key":                  {limit.Request{Key: "alice"}, "", []string{"own", "search"}},
		"another route":          {limit.Request{Key: "alice", Route: "GET /a"}, "", []string{"own"}},
		"a shared route":         {limit.Request{Key: "alice", Route: "GET /search"}, "", []string{"own", "page", "search"}},
		"one rule":               {limit.Request{Key: "alice"}, "search", []string{"search"}},
		"the account's rule":     {limit.Request{Key: "alice"}, "team", []string{"team"}},
		"an account":             {limit.ForAccount("acme"), "", []string{"team"}},
		"everyone without a key": {limit.Request{}, "all", []string{"all"}},
		"an address":             {limit.Request{IP: ip}, "ip", []string{"ip"}},
	} {
		w := newWorld(t, rules.PlainNames, manyKinds)
		w.check(limit.Request{Key: "alice", Route: "GET /search", IP: ip, Attributes: map[string]string{"org": "red"}})
		before := w.export(status.CounterFilter{})
		result, err := w.Reset(t.Context(), c.req, c.rule)
		w.must(err)
		var emptied, cleared []string
		for _, counter := range before {
			if w.export(status.CounterFilter{Rule: counter.Rule}) == nil {
				emptied = append(emptied, counter.Rule)
			}
		}
		for _, l := range result.Cleared {
			cleared = append(cleared, l.Rule)
		}
		for what, got := range map[string][]string{"emptied": emptied, "Rules": result.Rules, "Cleared": cleared} {
			slices.Sort(got)
			expect(t, name+": "+what, got, c.want...)
		}
		if again, err := w.Reset(t.Context(), c.req, c.rule); err != nil || again.Cleared != nil {
			t.Errorf("%s: a second reset returns %+v, %v", name, again, err)
		}
	}
}

func TestInvalidResets(t *testing.T) {
	w := newWorld(t, rules.HashedNames, manyKinds)
	ip := netip.MustParseAddr("192.0.2.1")
	for _, c := range []struct {
		req               limit.Request
		rule, field, text string
	}{
		{limit.Request{}, "", "key", ""},
		{limit.Request{}, "own", "key", "counts each client separately"},
		{limit.Request{Secret: true}, "own", "key", "counts each client separately"},
		{limit.Request{Claimed: true, IP: ip}, "own", "key", "counts each client separately"},
		{limit.Request{Key: "alice", Peek: true}, "", "peek", ""},
		{limit.Request{Key: w.namer.Hash("alice")}, "", "key", "must not begin with"},
		{limit.Request{Key: "alice", Route: "GET /a"}, "slots", "rule", "its rules are"},
	} {
		_, err := w.Reset(t.Context(), c.req, c.rule)
		expectInputError(t, err, c.field, c.text)
	}
	w.configure("tiers: {default: [{name: r, unlimited: true}]}")
	_, err := w.Reset(t.Context(), limit.Request{Key: "alice"}, "r")
	expectInputError(t, err, "rule", "it has none")

	_, err = w.ResetCustomer(t.Context(), status.ResetRequest{Subject: key("alice"), By: map[string]string{"ip": "192.0.2.1", "color": "red"}}, "")
	expectInputError(t, err, "by", "color")

	w = newWorld(t, rules.BothNames, dailyLimit)
	_, err = w.ResetCustomer(t.Context(), status.ResetRequest{Subject: key(w.namer.Hash("alice"))}, "")
	expectInputError(t, err, "subject", "needs the key itself")
}

func TestResetByTheHashOfAKey(t *testing.T) {
	w := newWorld(t, rules.HashedNames, dailyLimit+"clients: {listed: {billing_day: 2}}")
	cluster := w.joinCluster()
	for _, name := range []string{"listed", "stranger"} {
		hash := w.namer.Hash(name)
		w.check(limit.Request{Key: name, Secret: true})
		w.check(limit.Request{Key: name, Cost: 2}) // this key is no secret, so it has another counter
		expect(t, name, describeLimits(w.reset(status.ResetRequest{Subject: key(hash)}).Cleared), "r 1/5 open")
		expect(t, name, takeLines(&cluster.log), `msg="a client was reset" client=`+hash+" rules=[default/r]")
	}
}

func TestASharedCounterIsClearedOnce(t *testing.T) {
	w := newWorld(t, rules.PlainNames, threeTiers(", counter: c"))
	w.check(limit.Request{Key: "alice"})
	preview := w.reset(status.ResetRequest{Subject: key("alice"), DryRun: true})
	expect(t, "the preview", describeLimits(preview.Cleared), "r 1/10 open")
	result, err := w.Reset(t.Context(), limit.Request{Key: "alice"}, "")
	if err != nil || !slices.Equal(result.Cleared, []limit.ClearedLimit{{Rule: "r"}}) {
		t.Errorf("got %+v, %v", result, err)
	}
}

func TestAResetLiftsABlockThatOutlastsItsUsage(t *testing.T) {
	w := newWorld(t, rules.PlainNames, "tiers: {default: [{name: r, algorithm: fixed_window, limit: 1, window: 1m, block_for: 1h}]}")
	w.check(limit.Request{Key: "alice"})
	w.check(limit.Request{Key: "alice"})
	w.now = w.now.Add(2 * time.Minute)
	expect(t, "the reset", describeLimits(w.reset(status.ResetRequest{Subject: key("alice")}).Cleared), "r 0/1 blocked")
	expect(t, "afterward", w.limitsOf(key("alice")), "r 0/1 open")
}

func TestAResetLeavesTheGroupsOfOtherTiersAlone(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default: [{name: r, algorithm: fixed_window, limit: 5, window: day}]
  pro:
    - {name: large, algorithm: fixed_window, limit: 5, window: day}
    - {name: model, by: [attribute model], algorithm: fixed_window, limit: 5, window: day}
`)
	alice := limit.Request{Key: "alice", Attributes: model("large")}
	w.check(alice)
	w.check(limit.Request{Key: "bob", Tier: "pro", Attributes: model("large")})
	_, err := w.Reset(t.Context(), alice, "model")
	expectInputError(t, err, "tier", "no usage in a tier with the rule")
	for _, rule := range []string{"large", ""} {
		_, err = w.Reset(t.Context(), alice, rule)
		w.must(err)
	}
	expect(t, "afterward", w.counters(), "pro/large bob 1/5 open", "pro/model map[attribute model:large] 1/5 open")
}

func TestNotesOfAReset(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default:
    - {name: own, algorithm: fixed_window, limit: 50, window: day}
    - {name: team, by: [account], algorithm: fixed_window, limit: 50, window: day}
    - {name: all, by: [everyone], algorithm: fixed_window, limit: 50, window: day}
clients: {member: {account: acme}}
blocked: [{client: banned}]
`)
	for _, name := range []string{"alice", "member", "running"} {
		w.check(limit.Request{Key: name})
	}
	w.reserve(limit.Request{Key: "running", Cost: 2})
	const running = "Running requests keep what they hold."
	for _, c := range []struct {
		subject status.Subject
		rule    string
		notes   []string
	}{
		{key("alice"), "", nil},
		{key("member"), "own", nil},
		{account("acme"), "", nil},
		{key("member"), "", []string{`The limits of the account "acme" stay as they are.`}},
		{key("banned"), "", []string{"A ban still denies the customer. A reset does not lift it."}},
		{key("running"), "", []string{running}},
		{key("alice"), "all", []string{running, "All clients share this limit, so the reset affects all of them."}},
	} {
		expect(t, fmt.Sprint(c.subject, c.rule), w.reset(status.ResetRequest{Subject: c.subject, Rule: c.rule}).Notes, c.notes...)
	}
	if result, err := w.Reset(t.Context(), limit.Request{Key: "banned"}, ""); err != nil || !result.Blocked {
		t.Errorf("the reset of a banned key returns %+v, %v", result, err)
	}
	expect(t, "only held units", describeLimits(w.reset(status.ResetRequest{Subject: key("running")}).Cleared))
}

func TestAResetOfAllRulesNeedsNoTier(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default: [{name: free, unlimited: true}]
  pro: [{name: model, by: [attribute model], scope: global, algorithm: fixed_window, limit: 10, window: day}]
`)
	result, err := w.Reset(t.Context(), limit.Request{Key: "alice", Attributes: model("large")}, "")
	if err != nil || result.Rules != nil {
		t.Errorf("got %+v, %v", result, err)
	}
}
