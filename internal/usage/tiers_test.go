package usage_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// In each case, alice and bob are in the same organization and account.
func TestWhichOtherTiersALookupShows(t *testing.T) {
	const (
		personal = "{name: r, algorithm: fixed_window, limit: 5, window: day}"
		byOrg    = "{name: org, by: [attribute org], algorithm: fixed_window, limit: 5, window: day}"
		byIP     = "{name: ip, by: [ip], algorithm: fixed_window, limit: 5, window: day}"
		team     = "{name: team, by: [account], algorithm: fixed_window, limit: 5, window: day}"
		everyone = "{name: all, by: [everyone], algorithm: fixed_window, limit: 5, window: day}"
		base     = "{name: r, counter: c, algorithm: fixed_window, limit: 5, window: day}"
		sharing  = "{name: r, counter: c, algorithm: fixed_window, limit: 1, window: day, block_for: 1h}"
		withPlan = "clients: {alice: {tier: default}}"
	)
	alice, aliceInPro, bobInPro := limit.Request{Key: "alice"}, limit.Request{Key: "alice", Tier: "pro"}, limit.Request{Key: "bob", Tier: "pro"}
	for name, c := range map[string]struct {
		pro, entries string
		checks       []limit.Request
		want         []string
	}{
		"no usage":                 {personal, "", []limit.Request{alice}, nil},
		"her usage":                {personal, "", []limit.Request{alice, aliceInPro}, []string{"r@pro 1/5 open"}},
		"outside her plan":         {personal, withPlan, []limit.Request{aliceInPro}, []string{"r@pro 1/5 inactive"}},
		"an address has no plan":   {byIP, withPlan, []limit.Request{aliceInPro}, []string{"ip@pro map[ip:192.0.2.1] 1/5 open"}},
		"her plan is not a team's": {team, withPlan, []limit.Request{aliceInPro}, []string{"team@pro 1/5 open"}},
		"everybody's usage":        {everyone, "", []limit.Request{bobInPro}, nil},
		"only her group has rules": {byOrg, "", []limit.Request{alice, bobInPro}, []string{"org@pro map[attribute org:red] 1/5 open"}},
		"she is in another tier":   {personal + ", " + byOrg, "", []limit.Request{alice, bobInPro}, nil},
		"she is in no tier yet":    {personal + ", " + byOrg, "", []limit.Request{bobInPro}, []string{"org@pro map[attribute org:red] 1/5 open", "r@pro 0/5 open"}},
		"an unused shared counter": {sharing, "", nil, nil},
		"a shared counter":         {sharing, withPlan, []limit.Request{alice}, nil},
		"a shared counter's block": {sharing, withPlan, []limit.Request{aliceInPro, aliceInPro}, []string{"r@pro 1/1 inactive"}},
	} {
		w := newWorld(t, rules.PlainNames, fmt.Sprintf("tiers: {default: [%s], pro: [%s]}\n%s", base, c.pro, c.entries))
		group := limit.Request{IP: netip.MustParseAddr("192.0.2.1"), Attributes: map[string]string{"org": "red", "account": "acme"}}
		for _, req := range c.checks {
			req.IP = group.IP
			req.Attributes = group.Attributes
			w.check(req)
		}
		others := slices.DeleteFunc(w.find(key("alice"), group).Limits, func(l status.ClientLimit) bool { return l.Tier == "" })
		expect(t, name, describeLimits(others), c.want...)
	}
}

func TestThePlanOfAnAccountAppliesToItAndItsKeys(t *testing.T) {
	w := newWorld(t, rules.PlainNames, threeRates(", by: [account, attribute model]"))
	w.check(limit.Request{Key: "alice", Tier: "gold", Attributes: map[string]string{"account": "acme", "model": "large"}})
	expect(t, "without a plan", w.limitsOf(account("acme")), "r map[attribute model:large] 1/20 open")
	w.configure(threeRates(", by: [account, attribute model]") + "accounts: {acme: {tier: pro}}")
	w.check(limit.Request{Key: "alice", Tier: "gold", Attributes: map[string]string{"account": "acme", "model": "large"}})
	expect(t, "with a plan", w.limitsOf(account("acme")), "r map[attribute model:large] 1/30 open")

	w = newWorld(t, rules.PlainNames, threeRates("")+"accounts: {acme: {tier: pro}}\nclients: {alice: {account: acme}}")
	w.check(limit.Request{Key: "alice", Tier: "gold"})
	expect(t, "a key of the account", w.limitsOf(key("alice")), "r 0/30 open", "r@gold 1/20 inactive")
}

func TestACounterOfAllClientsSaysNothingAboutThePlan(t *testing.T) {
	w := newWorld(t, rules.PlainNames, threeTiers(", by: [everyone], counter: c"))
	w.check(limit.Request{Key: "bob", Tier: "gold"})
	if w.report(limit.Request{Key: "alice"}).PlanUnknown {
		t.Error("the plan is unknown")
	}
}

func TestTiersWithTheSameLimitLeaveNoDoubt(t *testing.T) {
	w := newWorld(t, rules.PlainNames, strings.NewReplacer("20", "10", "30", "10").Replace(threeTiers(", counter: c")))
	w.check(limit.Request{Key: "alice"})
	if w.report(limit.Request{Key: "alice"}).PlanUnknown {
		t.Error("the plan is unknown")
	}
}

func TestACounterThatOneTierSharesSaysNothingAboutThePlan(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default:
    - {name: a, counter: c, route_pattern: GET /a, algorithm: fixed_window, limit: 1, window: day}
    - {name: b, counter: c, route_pattern: GET /b, algorithm: fixed_window, limit: 5, window: day}
`)
	w.check(limit.Request{Key: "alice", Route: "GET /a"})
	for _, tier := range []string{"", "default"} {
		found := w.find(key("alice"), limit.Request{Tier: tier})
		if found.PlanUnknown {
			t.Errorf("with the tier %q, the plan is unknown", tier)
		}
		expect(t, "the reasons", reasonTexts(&found), `The limit "a" for route "GET /a" is used up (1 of 1) until 2027-01-11T00:00:00Z.`)
	}
}

func TestThePlanOfAKeyIsNotThePlanOfItsAccount(t *testing.T) {
	w := newWorld(t, rules.PlainNames, threeTiers(", by: [account], counter: c")+"clients: {alice: {tier: pro, account: acme}}")
	w.check(limit.Request{Key: "alice", Tier: "gold"})
	if !w.report(limit.Request{Key: "alice"}).PlanUnknown {
		t.Error("the plan of the account is known")
	}
}
