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
)

const saas = `
tiers:
  default:
    - {name: daily, algorithm: fixed_window, limit: 5, window: day}
  pro:
    - {name: monthly, by: [account], algorithm: fixed_window, limit: 100, window: month}
    - {name: tokens, by: [account, attribute model], algorithm: fixed_window, limit: 2, window: month}
    - {name: pages, by: [account, route], algorithm: fixed_window, limit: 50, window: month}
accounts:
  acme: {tier: pro, billing_day: 17, overrides: {monthly: {limit: 200, temporary: {limit: 900, until: 2027-01-12}}}}
  acme2: {tier: pro}
clients:
  k1: {account: acme}
  k2: {account: acme}
  k3: {account: acme2}
blocked:
  - {client: k2, reason: leaked}
`

func useModels(w *world) {
	for _, name := range []string{"k1", "k3"} {
		w.check(limit.Request{Key: name, Secret: true, Cost: 2, Route: "GET /a", Attributes: model("large")})
		w.check(limit.Request{Key: name, Secret: true, Route: "GET /b", Attributes: model("small")})
	}
}

// usedLimits returns texts like "tokens map[attribute model:large] 2".
func usedLimits(limits []status.ClientLimit) (texts []string) {
	for _, l := range limits {
		switch {
		case l.Used > 0 && l.By != nil:
			texts = append(texts, fmt.Sprint(l.Name, " ", *l.By, " ", l.Used))
		case l.Used > 0:
			texts = append(texts, fmt.Sprint(l.Name, " ", l.Used))
		}
	}
	slices.Sort(texts)
	return texts
}

var accountsUsage = []string{
	"monthly 3", "pages map[route:GET /a] 2", "pages map[route:GET /b] 1",
	"tokens map[attribute model:large] 2", "tokens map[attribute model:small] 1",
}

func TestViewOfAnAccount(t *testing.T) {
	w := newWorld(t, rules.PlainNames, saas)
	useModels(w)
	found := w.find(status.Subject{Name: " acme\r\n"}, limit.Request{})
	if found.Subject != account("acme") || found.State != status.CustomerPartlyDenied || found.AccountBillingDay != 17 || len(found.Omitted) > 0 {
		t.Errorf("got %+v", found)
	}
	if got := usedLimits(found.Limits); !slices.Equal(got, accountsUsage) {
		t.Errorf("the limits are %q", got)
	}
	const reason = `The account's limit "tokens" for model "large" is used up (2 of 2) until 2027-01-17T00:00:00Z.`
	if len(found.Reasons) != 1 || found.Reasons[0].Text != reason {
		t.Errorf("the reasons are %+v", found.Reasons)
	}
	if !slices.Equal(found.Keys, []status.Subject{key("k1"), key("k2")}) {
		t.Errorf("the keys are %v", found.Keys)
	}
	if o := found.Overrides; len(o) != 2 || o[0].Text != "limit 900" || o[0].Until.Day() != 12 || *o[1].Limit != 200 {
		t.Errorf("the overrides are %+v", o)
	}
	w.now = w.now.Add(48 * time.Hour)
	if o := w.find(key("k1"), limit.Request{}).Overrides; len(o) != 1 || o[0].Of != account("acme") {
		t.Errorf("after the end of one, the overrides are %+v", o)
	}
}

func TestSearch(t *testing.T) {
	w := newWorld(t, rules.HashedNames, saas)
	w.check(limit.Request{Key: "ip:2001:db8::", IP: netip.MustParseAddr("2001:db8::")})
	w.check(limit.Request{Key: "acme2"})
	for text, want := range map[string]string{
		"k1":               "{key k1} true allowed []",
		"k2":               "{key k2} true denied []",
		w.namer.Hash("k2"): "{key " + w.namer.Hash("k2") + "} true denied []",
		"acme2":            "{key acme2} true unknown [{account acme2}]",
		"2001:DB8::5":      "{address 2001:db8::} true allowed []",
		"192.0.2.300":      "{key 192.0.2.300} false unknown []",
	} {
		found := w.find(status.Subject{Name: text}, limit.Request{})
		if got := fmt.Sprint(found.Subject, " ", found.Known, " ", found.State, " ", found.Also); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestResetOfAnAccountCoversEveryModel(t *testing.T) {
	for name, c := range map[string]struct {
		req     limit.Request
		rule    string
		remains []string
	}{
		"all":       {limit.ForAccount("acme"), "", nil},
		"one rule":  {limit.ForAccount("acme"), "tokens", accountsUsage[:3]},
		"by a key":  {limit.Request{Key: "k1"}, "tokens", accountsUsage[:3]},
		"one model": {limit.Request{Attributes: map[string]string{"account": "acme", "model": "small"}}, "tokens", accountsUsage[:4]},
		"the key":   {limit.Request{Key: "k1"}, "", accountsUsage},
	} {
		w := newWorld(t, rules.PlainNames, saas)
		_, err := w.Reset(t.Context(), c.req, c.rule) // there is nothing to reset yet
		w.must(err)
		useModels(w)
		_, err = w.Reset(t.Context(), c.req, c.rule)
		w.must(err)
		if got := usedLimits(w.find(account("acme"), limit.Request{}).Limits); !slices.Equal(got, c.remains) {
			t.Errorf("%s: %q remain", name, got)
		}
		if got := usedLimits(w.find(account("acme2"), limit.Request{}).Limits); !slices.Equal(got, accountsUsage) {
			t.Errorf("%s: the other account has %q", name, got)
		}
	}
}

func TestResetOfEachRowOfALookup(t *testing.T) {
	w := newWorld(t, rules.HashedNames, saas)
	useModels(w)
	for _, l := range w.find(key(w.namer.Hash("k1")), limit.Request{}).Limits {
		asked := status.ResetRequest{Subject: l.Subject, Rule: l.Name, Tier: l.Tier}
		if l.By != nil {
			asked.By = *l.By
		}
		if got, want := usedLimits(w.reset(asked).Cleared), usedLimits([]status.ClientLimit{l}); !slices.Equal(got, want) {
			t.Errorf("%+v has cleared %q, want %q", asked, got, want)
		}
	}
	if got := usedLimits(w.find(key("k1"), limit.Request{}).Limits); got != nil {
		t.Errorf("%q remain", got)
	}
	for _, by := range []map[string]string{{"model": "large"}, {"ip": "nowhere"}} {
		if _, err := w.ResetCustomer(t.Context(), status.ResetRequest{Subject: account("acme"), By: by}, ""); err == nil {
			t.Errorf("%v is accepted", by)
		}
	}
}

func TestAFailedListingIsNotHidden(t *testing.T) {
	w := newWorld(t, rules.PlainNames, saas)
	useModels(w)
	w.listErr = errors.New("node b is down")
	if found := w.find(account("acme"), limit.Request{}); !found.Incomplete || found.State != status.CustomerUnknown {
		t.Errorf("got %+v", found)
	}
	if found := w.find(status.Subject{Name: "stranger"}, limit.Request{}); !found.Incomplete {
		t.Errorf("a search claims that there is no such account: %+v", found)
	}
	if _, err := w.Reset(t.Context(), limit.ForAccount("acme"), ""); err == nil || !strings.Contains(err.Error(), "may not have been reset") {
		t.Errorf("got %v", err)
	}
	w.listErr = nil
	if got := usedLimits(w.find(account("acme"), limit.Request{}).Limits); !slices.Equal(got, accountsUsage[1:]) {
		t.Errorf("%q remain", got)
	}
}

func TestASearchListsTheCountersOnlyOnce(t *testing.T) {
	w := newWorld(t, rules.PlainNames, saas)
	for _, name := range []string{"k1", "acme", "stranger"} {
		w.listings = 0
		w.find(status.Subject{Name: name}, limit.Request{})
		if w.listings != 1 {
			t.Errorf("%s: %d listings", name, w.listings)
		}
	}
}

func TestUnknownPlanIsNotGuessed(t *testing.T) {
	const file = `
tiers:
  default: [{name: monthly, counter: monthly, algorithm: fixed_window, limit: 3, window: month}]
  paid: [{name: monthly, counter: monthly, algorithm: fixed_window, limit: 100, window: month}]
`
	w := newWorld(t, rules.PlainNames, strings.Replace(file, "100", "90", 1))
	w.check(limit.Request{Key: "alice", Tier: "paid", Cost: 5})
	w.configure(file) // no tier has the limit that last applied any more
	found := w.find(key("alice"), limit.Request{})
	if !found.PlanUnknown || found.State != status.CustomerUnknown || len(found.Limits) != 2 || found.Limits[1].Remaining != 95 {
		t.Errorf("got %+v", found)
	}
	if found := w.find(key("alice"), limit.Request{Tier: "paid"}); found.PlanUnknown || found.State != status.CustomerAllowed {
		t.Errorf("with the tier: %+v", found)
	}
	if rows := w.export(status.CounterFilter{}); len(rows) != 1 || !rows[0].PlanUnknown || rows[0].Tier != "paid" {
		t.Errorf("the export has %+v", rows)
	}
}

func TestUsageAboveTheLimit(t *testing.T) {
	const file = "tiers: {default: [{name: r, algorithm: %s, limit: %d, window: 1h}]}"
	for _, algorithm := range []string{"fixed_window", "sliding_window_counter", "sliding_window_log", "token_bucket", "leaky_bucket, burst: 9"} {
		w := newWorld(t, rules.PlainNames, fmt.Sprintf(file, algorithm, 10))
		w.check(limit.Request{Key: "alice", Cost: 7})
		w.configure(fmt.Sprintf(file, strings.Replace(algorithm, "9", "1", 1), 2))
		report, err := w.Usage(t.Context(), limit.Request{Key: "alice"})
		w.must(err)
		if l, rows := report.Limits[0], w.export(status.CounterFilter{}); l.Used != 2 || l.Over != 5 || rows[0].Used != 7 {
			t.Errorf("%s: the report has %+v, and the export has %+v", algorithm, l, rows)
		}
	}
}
