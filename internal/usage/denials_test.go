package usage_test

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
)

func TestALookupHasOnlyTheCustomersDenials(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default:
    - {name: r, algorithm: fixed_window, limit: 5, window: day}
    - {name: org, by: [attribute org], algorithm: fixed_window, limit: 5, window: day}
clients: {k1: {account: acme}, k2: {account: acme}, k3: {account: other}}
`)
	denied := []status.Client{
		{Rule: "default/r", Client: "k1", Subject: key("k1")},
		{Rule: "default/r", Client: "k2", Subject: key("k2")},
		{Rule: "default/r", Client: "k3", Subject: key("k3")},
		{Rule: "default/team", Client: "acme", Subject: account("acme")},
		{Rule: "/blocked", Client: "acme"},
		{Rule: "default/team", Client: "other", Subject: account("other")},
		{Rule: "default/ip", Client: "192.0.2.1", Subject: address("192.0.2.1")},
		{Rule: "default/org", Client: "red"},
		{Rule: "default/org", Client: "blue"},
		{Rule: "default/color", Client: "red"},
		{Rule: "/blocked", Client: "k1"},
	}
	w.changeView(func(cfg *usage.Config) {
		cfg.Recent = func(context.Context) status.Recent { return status.Recent{Denials: slices.Clone(denied)} }
	})
	denialsOf := func(subject status.Subject, req limit.Request) (texts []string) {
		for _, c := range w.find(subject, req).Denials {
			texts = append(texts, c.Rule+" "+c.Client)
		}
		return texts
	}
	inOrg := limit.Request{Attributes: map[string]string{"org": "red"}}
	expect(t, "a key", denialsOf(key("k1"), inOrg), "default/r k1", "default/team acme", "default/org red", "/blocked k1")
	expect(t, "an account", denialsOf(account("acme"), limit.Request{}), "default/r k1", "default/r k2", "default/team acme", "/blocked acme")
	expect(t, "an address", denialsOf(address("192.0.2.1"), limit.Request{}), "default/ip 192.0.2.1")
	expect(t, "an account that is named like an address", denialsOf(account("192.0.2.1"), limit.Request{}))
}

func TestNamesInTheListsOfDenials(t *testing.T) {
	w := newWorld(t, rules.HashedNames, dailyLimit)
	w.changeView(func(cfg *usage.Config) { cfg.Privacy.Hide = strings.ToUpper })
	fromAddress := limit.Request{IP: netip.MustParseAddr("192.0.2.1")}
	expect(t, "a key", w.find(key("alice"), fromAddress).ListedAs, "alice", "ALICE", "192.0.2.1", w.namer.Hash("alice"))
	expect(t, "an account", w.find(account("acme"), limit.Request{}).ListedAs, "acme", "ACME")

	secret, err := w.Lookup(t.Context(), limit.Request{Key: "alice", Secret: true})
	w.must(err)
	expect(t, "a secret key", secret.ListedAs, "alice", "ALICE", w.namer.Hash("alice"))
}
