package usage_test

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A search scans every counter of the cluster. So a program's reset causes one only if a rule of an account needs more values.
func TestWhichRulesNeedAListing(t *testing.T) {
	const file = `
tiers:
  default: [{name: base, by: [everyone], algorithm: fixed_window, limit: 5, window: day}]
  pro: [{name: r, %s}]
accounts: {acme: {tier: pro}}
clients: {k: {account: acme}}
`
	const daily = ", algorithm: fixed_window, limit: 5, window: day"
	for rule, want := range map[string]int{
		"by: [account, attribute model]" + daily:          1,
		"by: [account]" + daily:                           0,
		"by: [attribute model]" + daily:                   0,
		"by: [account, client, attribute model]" + daily:  0,
		"by: [account, attribute model], unlimited: true": 0,
	} {
		w := newWorld(t, rules.PlainNames, fmt.Sprintf(file, rule))
		_, err := w.Reset(t.Context(), limit.Request{Key: "k"}, "")
		w.must(err)
		_, err = w.Reset(t.Context(), limit.ForAccount("acme"), "base")
		w.must(err)
		if w.listings != 0 {
			t.Errorf("%s: there was a listing that no account's rule needs", rule)
		}
		_, err = w.Reset(t.Context(), limit.ForAccount("acme"), "")
		w.must(err)
		if w.listings != want {
			t.Errorf("%s: a reset took %d searches, want %d", rule, w.listings, want)
		}
	}
}

const modelsByAddress = `
tiers:
  default:
    - {name: r, by: [account, attribute model, ip], algorithm: fixed_window, limit: 5, window: day}
    - {name: own, by: [client, account, attribute model, ip], algorithm: fixed_window, limit: 5, window: day, route_pattern: GET /own, always: true}
  pro: [{name: base, algorithm: fixed_window, limit: 5, window: day}]
accounts: {acme: {tier: pro}}
`

func TestALookupNarrowsTheCountersOfAnAccount(t *testing.T) {
	w := newWorld(t, rules.PlainNames, modelsByAddress)
	use := func(account, model, ip string) {
		w.check(limit.Request{Key: "k", IP: netip.MustParseAddr(ip), Attributes: map[string]string{"account": account, "model": model}})
	}
	use("acme", "large", "192.0.2.1")
	use("acme", "small", "192.0.2.2")
	use("acme2", "large", "192.0.2.3")
	const first, second = "r map[attribute model:large ip:192.0.2.1] 1/5 open", "r map[attribute model:small ip:192.0.2.2] 1/5 open"
	limits := func(req limit.Request) []string { return describeLimits(w.find(account("acme"), req).Limits) }
	expect(t, "all", limits(limit.Request{}), first, second)
	expect(t, "one model", limits(limit.Request{Attributes: model("large")}), first)
	expect(t, "one address", limits(limit.Request{IP: netip.MustParseAddr("192.0.2.2")}), second)

	reset := w.reset(status.ResetRequest{Subject: account("acme"), By: map[string]string{"ip": "192.0.2.1"}})
	expect(t, "a reset of one address", describeLimits(reset.Cleared), first)
}

func TestALookupIsBounded(t *testing.T) {
	const maxKeys, maxModels = 100, 200
	file := `
tiers:
  default:
    - {name: r, by: [account, attribute model], algorithm: fixed_window, limit: 5, window: day}
    - {name: total, by: [account], algorithm: fixed_window, limit: 500, window: day}
clients:
`
	for i := range maxKeys + 1 {
		file += fmt.Sprintf("  k%03d: {account: acme}\n", i)
	}
	w := newWorld(t, rules.PlainNames, file)
	for i := range maxModels {
		w.check(limit.Request{Key: "k000", Attributes: model(fmt.Sprint(i))})
	}
	found := w.find(account("acme"), limit.Request{})
	if found.Incomplete || len(found.Limits) != maxModels+1 {
		t.Errorf("there are %d limits, and Incomplete is %t", len(found.Limits), found.Incomplete)
	}
	if found.KeyCount != maxKeys+1 || len(found.Keys) != maxKeys || found.Keys[0] != key("k000") || found.Keys[99] != key("k099") {
		t.Errorf("of %d keys, it has %v", found.KeyCount, found.Keys)
	}
	w.check(limit.Request{Key: "k000", Attributes: model("one more")})
	if found := w.find(account("acme"), limit.Request{}); !found.Incomplete || len(found.Limits) != maxModels+1 {
		t.Errorf("with one more model, there are %d limits, and Incomplete is %t", len(found.Limits), found.Incomplete)
	}
}

func TestTheValuesOfOneCounterDoNotReplaceThoseOfTheRequest(t *testing.T) {
	w := newWorld(t, rules.PlainNames, saas)
	useModels(w)
	w.reset(status.ResetRequest{Subject: account("acme"), By: map[string]string{"route": "GET /a"}})
	expect(t, "after a reset of one route", usedLimits(w.find(account("acme"), limit.Request{}).Limits), "pages map[route:GET /b] 1")

	w.check(limit.Request{Key: "k1", Attributes: model("198.51.100.1")})
	found := w.find(account("acme"), limit.Request{IP: netip.MustParseAddr("192.0.2.1")})
	if !slices.Contains(usedLimits(found.Limits), "tokens map[attribute model:198.51.100.1] 1") {
		t.Errorf("a model that looks like an address is missing from %q", usedLimits(found.Limits))
	}
}

func TestOnlyTheAccountsOwnCountersTellItsModels(t *testing.T) {
	w := newWorld(t, rules.PlainNames, modelsByAddress)
	ip := netip.MustParseAddr("192.0.2.1")
	w.check(limit.Request{Key: "k", Route: "GET /own", IP: ip, Attributes: map[string]string{"account": "acme", "model": "large"}})
	w.configure(strings.Replace(modelsByAddress, "name: r,", "name: renamed,", 1))
	expect(t, "with a key's counter and a counter of a deleted rule", w.limitsOf(account("acme")))
}

func TestResetOfARuleByModelDoesNotDependOnOtherRules(t *testing.T) {
	const file = `
tiers:
  default: [{name: tokens, algorithm: fixed_window, limit: 5, window: day}]
  free: [{name: tokens, by: [account], algorithm: fixed_window, limit: 5, window: day}]
  pro:
    - {name: tokens, by: [account, attribute model], algorithm: fixed_window, limit: 5, window: day}
    - {name: images, by: [account, attribute size], algorithm: fixed_window, limit: 5, window: day}
    - {name: pages, by: [account, route], algorithm: fixed_window, limit: 5, window: day}
accounts: {small: {tier: free}, large: {tier: pro}}
`
	w := newWorld(t, rules.PlainNames, file)
	for _, name := range []string{"small", "large"} {
		w.check(limit.Request{Key: "k", Route: "GET /a", Attributes: limit.ForAccount(name).Attributes})
	}
	cleared := func(asked status.ResetRequest) []string { return describeLimits(w.reset(asked).Cleared) }
	expect(t, "another tier counts by model", cleared(status.ResetRequest{Subject: account("small"), Rule: "tokens"}), "tokens 1/5 open")
	expect(t, "only another rule is used", cleared(status.ResetRequest{Subject: account("large"), Rule: "images"}))
	expect(t, "another tier counts by key", cleared(status.ResetRequest{Subject: account("large"), Rule: "tokens"}))

	w.configure(strings.Replace(file, "free: [{name: tokens", "free: [{name: other", 1))
	expect(t, "only keys have the rule without a model", cleared(status.ResetRequest{Subject: account("large"), Rule: "tokens"}))
}

func TestAResetThatCannotConcernTheAccountCausesNoListing(t *testing.T) {
	w := newWorld(t, rules.PlainNames, saas)
	own := &limit.CallerLimit{Name: "tokens", Algorithm: limit.FixedWindow, Limit: 3, Window: time.Hour}
	_, err := w.Reset(t.Context(), limit.Request{Key: "k1", Limit: own}, "tokens")
	w.must(err)
	tooLong := limit.Request{Key: "k1", Route: strings.Repeat("r", limit.MaxRouteBytes+1), Attributes: limit.ForAccount("acme").Attributes}
	_, err = w.Reset(t.Context(), tooLong, "tokens")
	expectInputError(t, err, "route", "")
	w.configure("tiers: {default: [{name: r, by: [attribute model], algorithm: fixed_window, limit: 5, window: day}]}")
	_, err = w.Reset(t.Context(), limit.Request{Key: "stranger"}, "r")
	expectInputError(t, err, "rule", "")
	if w.listings != 0 {
		t.Errorf("there were %d listings", w.listings)
	}
}

func TestAnAccountDoesNotHideThatAResetLacksAValue(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default:
    - {name: login, by: [client, ip], algorithm: fixed_window, limit: 5, window: day}
    - {name: seats, by: [attribute org], algorithm: fixed_window, limit: 5, window: day}
clients: {k: {account: acme}}
`)
	for _, req := range []limit.Request{{Key: "k"}, limit.ForAccount("acme")} {
		for _, rule := range []string{"login", "seats"} {
			_, err := w.Reset(t.Context(), req, rule)
			expectInputError(t, err, "rule", "")
		}
	}
	if w.listings != 0 {
		t.Errorf("there were %d searches", w.listings)
	}
}

func TestAFailedResetOfARuleByModelIsReported(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default: [{name: r, algorithm: fixed_window, limit: 5, window: day}]
  pro:
    - {name: r, algorithm: fixed_window, limit: 5, window: day}
    - {name: tokens, by: [account, attribute model], algorithm: fixed_window, limit: 5, window: day}
clients: {alice: {account: acme}, bob: {account: acme}}
`)
	w.check(limit.Request{Key: "alice"})
	w.check(limit.Request{Key: "bob", Tier: "pro", Attributes: model("large")})
	_, err := w.Reset(t.Context(), limit.Request{Key: "alice"}, "tokens")
	expectInputError(t, err, "tier", "no usage in a tier with the rule")

	w.fail = func(*owner.Call) error { return errDown }
	if _, err := w.Reset(t.Context(), limit.ForAccount("acme"), "tokens"); !errors.Is(err, errDown) {
		t.Errorf("without the owner: %v", err)
	}
}
