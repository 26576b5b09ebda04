package usage_test

import (
	"fmt"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func TestStateAndReasons(t *testing.T) {
	const (
		midnight = " until 2027-01-11T00:00:00Z."
		twoTiers = `
tiers:
  default: [{name: r, algorithm: fixed_window, limit: 9, window: 12h}]
  pro: [{name: r, algorithm: fixed_window, limit: 1, window: day}]
`
		oneCounter = `
tiers:
  default: [{name: r, counter: c, algorithm: fixed_window, limit: %d, window: day}]
  pro: [{name: r, counter: c, algorithm: fixed_window, limit: %d, window: day}]
`
		usedUp    = `The limit "r" is used up (1 of 1)` + midnight
		onlyInPro = ` This affects only requests that name the tier "pro".`
	)
	rule := func(fields string) string {
		return "tiers: {default: [{name: r, algorithm: fixed_window, window: day, " + fields + "}]}\n"
	}
	for name, c := range map[string]struct {
		file    string
		checks  []limit.Request // of alice
		state   string
		reasons []string
	}{
		"one unit left":     {rule("limit: 2"), []limit.Request{{}}, status.CustomerAllowed, nil},
		"used up":           {rule("limit: 1"), []limit.Request{{}}, status.CustomerDenied, []string{usedUp}},
		"a shadow rule":     {rule("limit: 1, shadow: true"), []limit.Request{{}}, status.CustomerAllowed, nil},
		"a limit of 0":      {rule("limit: 0"), nil, status.CustomerDenied, []string{`The limit "r" is 0, so it denies every request.`}},
		"an exempt client":  {rule("limit: 0") + "exempt: [{client: alice}]", nil, status.CustomerAllowed, nil},
		"another plan":      {twoTiers + "clients: {alice: {tier: default}}", []limit.Request{{Tier: "pro"}}, status.CustomerAllowed, []string{usedUp + onlyInPro}},
		"another tier":      {twoTiers, []limit.Request{{}, {Tier: "pro"}}, status.CustomerPartlyDenied, []string{usedUp + onlyInPro}},
		"only another tier": {twoTiers, []limit.Request{{Tier: "pro"}}, status.CustomerDenied, []string{usedUp}},
		"without a tier":    {fmt.Sprintf(oneCounter, 1, 9), []limit.Request{{}}, status.CustomerDenied, []string{usedUp}},
		"only in some tier": {fmt.Sprintf(oneCounter, 9, 1), []limit.Request{{}}, status.CustomerAllowed, nil},
		"a block": {
			rule("limit: 1, block_for: 24h"), []limit.Request{{}, {}}, status.CustomerDenied,
			[]string{`The limit "r" was exceeded, and blocks the client until 2027-01-11T07:00:00Z.`},
		},
		"a shared limit": {
			rule("limit: 1, by: [everyone]"), []limit.Request{{}}, status.CustomerDenied,
			[]string{`The shared limit "r" is used up (1 of 1)` + midnight},
		},
		"one route": {
			rule(`limit: 1, route_pattern: "GET /a", by: [client, route]`), []limit.Request{{Route: "GET /a"}}, status.CustomerPartlyDenied,
			[]string{`The limit "r" for route "GET /a" is used up (1 of 1)` + midnight},
		},
		"a ban on one route": {
			rule("limit: 1") + "blocked: [{client: alice, route: GET /a}]", nil, status.CustomerPartlyDenied,
			[]string{`There is a ban on the key "alice" with the route "GET /a".`},
		},
		"no account": {
			rule("limit: 1, by: [account], on_missing: deny"), nil, status.CustomerUnknown,
			[]string{`The key has no account, so the rule "r" denies its requests unless they name an account.`},
		},
		"no account in a dry run": {rule("limit: 1, by: [account], on_missing: deny, shadow: true") + "clients: {alice: {tier: default}}", nil, status.CustomerAllowed, nil},
	} {
		w := newWorld(t, rules.PlainNames, c.file)
		for _, req := range c.checks {
			req.Key = "alice"
			w.check(req)
		}
		found := w.find(key("alice"), limit.Request{})
		if found.State != c.state {
			t.Errorf("%s: the state is %s, want %s", name, found.State, c.state)
		}
		expect(t, name, reasonTexts(&found), c.reasons...)
	}
}

func TestHeldUnitsAreToldFromCharges(t *testing.T) {
	w := newWorld(t, rules.PlainNames, "tiers: {default: [{name: r, algorithm: fixed_window, limit: 5, window: day}]}")
	w.check(limit.Request{Key: "alice", Cost: 2})
	w.reserve(limit.Request{Key: "alice", Cost: 3})
	found := w.find(key("alice"), limit.Request{})
	expect(t, "the reasons", reasonTexts(&found), `The limit "r" is held by running requests (3 of 5).`)
	expect(t, "the export", w.counters(), "default/r alice 5/5 in_use")
	if l, c := found.Limits[0], w.export(status.CounterFilter{})[0]; l.InUse != 3 || c.InUse != 3 || !l.RetryAt.IsZero() {
		t.Errorf("the lookup has %+v, and the export has %+v", l, c)
	}
}

func TestOneModelDoesNotDenyAnAccount(t *testing.T) {
	w := newWorld(t, rules.PlainNames,
		"tiers: {default: [{name: r, by: [account, attribute model], on_missing: deny, algorithm: fixed_window, limit: 1, window: day}]}")
	w.check(limit.Request{Key: "k", Attributes: map[string]string{"account": "acme", "model": "large"}})
	if found := w.find(account("acme"), limit.Request{}); found.State != status.CustomerPartlyDenied {
		t.Errorf("got %+v", found)
	}
}
