package usage_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// threeTiers returns rules in which each tier has the rule r, with the given further fields.
func threeTiers(fields string) string {
	return fmt.Sprintf(`
tiers:
  default: [{name: r, algorithm: fixed_window, limit: 10, window: day%[1]s}]
  gold: [{name: r, algorithm: fixed_window, limit: 20, window: day%[1]s}]
  pro: [{name: r, algorithm: fixed_window, limit: 30, window: day%[1]s}]
`, fields)
}

// threeRates is like threeTiers with windows that are too short for a quota, so each tier has its own counters.
func threeRates(fields string) string { return strings.ReplaceAll(threeTiers(fields), "day", "12h") }

// The client alice of the account acme makes a request in the tier gold, and then the rules change.
func TestTheExportPlacesACounterInTodaysPlan(t *testing.T) {
	const (
		keyInPro     = "clients: {alice: {tier: pro}}"
		accountInPro = "accounts: {acme: {tier: pro}}"
	)
	separate, shared := threeRates(""), threeRates(", counter: c")
	teams, sharedTeams := threeRates(", by: [account]"), threeRates(", by: [account], counter: c")
	everyone, sharedEveryone := threeRates(", by: [everyone]"), threeRates(", by: [everyone], counter: c")
	for name, c := range map[string]struct{ before, after, want string }{
		"an entry without a tier":     {separate, separate + "clients: {alice: {billing_day: 2}}", "gold/r alice 3/20 open"},
		"a new plan":                  {separate, separate + keyInPro, "gold/r alice 3/20 inactive"},
		"a new plan of the account":   {teams, teams + accountInPro, "gold/r acme 3/20 inactive"},
		"a shared counter":            {shared, shared, "gold/r alice 3/20 open (guessed)"},
		"a shared counter and a plan": {shared, shared + keyInPro, "pro/r alice 3/30 open"},
		"an account's shared counter": {sharedTeams, sharedTeams + accountInPro, "pro/r acme 3/30 open"},
		"sharing starts":              {separate, shared, "gold/r alice 3/20 open (guessed)"},
		"sharing starts, and a plan":  {separate, shared + keyInPro, "pro/r alice 3/30 open"},
		"sharing starts for accounts": {teams, sharedTeams + accountInPro, "pro/r acme 3/30 open"},
		"sharing starts for everyone": {everyone, sharedEveryone, "gold/r 3/20 open"},
		"sharing ends":                {shared, separate, "gold/r alice 3/20 open (guessed)"},
		"sharing ends, and a plan":    {shared, separate + keyInPro, "pro/r alice 3/30 open"},
		"sharing ends for everyone":   {sharedEveryone, everyone, "gold/r 3/20 open"},
		"the plan has another name": {
			shared, strings.Replace(shared, "pro: [{name: r", "pro: [{name: large", 1) + accountInPro + "\nclients: {alice: {account: acme}}",
			"pro/large alice 3/30 open",
		},
	} {
		w := newWorld(t, rules.PlainNames, c.before)
		w.check(limit.Request{Key: "alice", Tier: "gold", Cost: 3, Attributes: limit.ForAccount("acme").Attributes})
		w.configure(c.after)
		expect(t, name, w.counters(), c.want)

		next := w.check(limit.Request{Key: "alice", Peek: true, Attributes: limit.ForAccount("acme").Attributes})
		if inPlan := strings.HasPrefix(c.want, "pro/"); inPlan != (next.Remaining == 27) {
			t.Errorf("%s: the export has %q, but the next check has %d left", name, c.want, next.Remaining)
		}
	}
}

func TestACounterOfARouteIsNotCalledInactive(t *testing.T) {
	file := threeRates(", by: [client, route]")
	w := newWorld(t, rules.PlainNames, file+"clients: {alice: {tier: pro}}")
	w.check(limit.Request{Key: "alice", Tier: "gold", Route: "GET /a"})
	expect(t, "the export", w.counters(), "gold/r alice map[route:GET /a] 1/20 open")
}

func TestALimitOutsideThePlanIsExportedOnceUnderAllItsNames(t *testing.T) {
	for by, want := range map[string]string{
		"client": "gold/r alice 3/20 inactive", "account": "gold/r acme 3/20 inactive", "everyone": "gold/r 3/20 open",
	} {
		w := newWorld(t, rules.PlainNames, threeRates(", by: ["+by+"]"))
		req := limit.Request{Key: "alice", Tier: "gold", Attributes: limit.ForAccount("acme").Attributes}
		w.check(req)
		renamed := strings.Replace(threeRates(", by: ["+by+"]"), "limit: 20", "limit: 20, counter: c", 1)
		w.configure(renamed)
		req.Cost = 2
		w.check(req)
		w.configure(renamed + "clients: {alice: {tier: pro}}\naccounts: {acme: {tier: pro}}")
		expect(t, by, w.counters(), want)
	}
}

func TestTheExportFindsThePlanUnderEachKindOfName(t *testing.T) {
	const file = `
tiers:
  default: [{name: r, by: [everyone], algorithm: fixed_window, limit: 10, window: 12h}]
  gold: [{name: r, algorithm: fixed_window, limit: 20, window: 12h}]
  pro: [{name: r, algorithm: fixed_window, limit: 30, window: 12h}]
clients: {alice: {tier: pro}}
`
	w := newWorld(t, rules.HashedNames, file)
	w.check(limit.Request{Key: "alice"})
	expect(t, "a key that is no secret", w.counters(), "default/r 1/10 open", "pro/r alice 1/30 open")

	hash := w.namer.Hash("alice")
	w = newWorld(t, rules.BothNames, file)
	w.check(limit.Request{Key: "alice", Secret: true})
	w.check(limit.Request{Key: "alice", Secret: true, Tier: "gold"})
	expect(t, "both names", w.counters(), "default/r 2/10 open", "gold/r "+hash+" 1/20 inactive", "pro/r "+hash+" 1/30 open")

	w = newWorld(t, rules.BothNames, strings.Replace(file, "alice", fmt.Sprintf("%q", hash), 1))
	both := w.set
	w.set = both.HashingNames(customer.NewNamer(rules.HashedNames, hashKey))
	w.check(limit.Request{Key: "alice", Secret: true})
	w.check(limit.Request{Key: "alice", Secret: true, Tier: "gold"})
	w.set = both
	expect(t, "counters from the time of hashed names", w.counters(),
		"default/r 2/10 open", "gold/r "+hash+" 1/20 inactive", "pro/r "+hash+" 1/30 open")
}

// For one window after the tiers stop sharing a counter, each of them still charges it.
func TestUsageUnderAFormerNameFollowsTheClientToItsNewPlan(t *testing.T) {
	w := newWorld(t, rules.PlainNames, threeTiers(", counter: c"))
	w.configure(threeTiers(""))
	file := threeTiers("") + "clients:\n"
	var want []string
	for _, name := range strings.Fields("a b c d e f") { // the listing has their counters in different orders
		w.check(limit.Request{Key: name, Tier: "gold", Cost: 3})
		file += "  " + name + ": {tier: pro}\n"
		want = append(want, "pro/r "+name+" 3/30 open")
	}
	w.configure(file)
	expect(t, "the export", w.counters(), want...)
}

func TestOnlyAnEntryMakesALimitInactive(t *testing.T) {
	w := newWorld(t, rules.BothNames, dailyLimit)
	w.check(limit.Request{Key: "alice"})
	w.configure(strings.Replace(dailyLimit, "}]}", "}, {name: free, unlimited: true, priority: 1}]}", 1))
	expect(t, "the export", w.counters(), "default/r "+w.namer.Hash("alice")+" 1/5 open")
}

func TestTheTierOfAGroupsFormerCounterIsAGuess(t *testing.T) {
	w := newWorld(t, rules.PlainNames, threeTiers(", by: [ip]"))
	w.check(limit.Request{Key: "alice", Tier: "gold", IP: netip.MustParseAddr("192.0.2.1")})
	w.configure(threeTiers(", by: [ip], counter: c"))
	expect(t, "the export", w.counters(), "gold/r map[ip:192.0.2.1] 1/20 open (guessed)")
}
