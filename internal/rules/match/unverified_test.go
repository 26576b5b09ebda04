package match_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
	"github.com/ringlimit/ringlimit/limit"
)

func unverifiedVisitor() limit.Request {
	return limit.Request{Key: "ip:192.0.2.1", IP: netip.MustParseAddr("192.0.2.1"), Route: "GET /x", UnverifiedIP: true}
}

func TestTheEntryOfAnUnverifiedAddressLiftsNoLimit(t *testing.T) {
	tiers := fmt.Sprintf("tiers: {default: [%s], gold: [%s]}\n", hourly("all", 10), hourly("gold", 99))
	for entry, want := range map[string]string{
		"{rules: [{name: free, unlimited: true}]}": "all=10",
		"{rules: [" + hourly("own", 1) + "]}":      "all=10 own=1",
		"{tier: gold}":                             "all=10 gold=99",
		"{overrides: {all: {limit: 50}}}":          "all=10",
		"{overrides: {all: {limit: 5}}}":           "all=5",
	} {
		for _, id := range []string{"ip:192.0.2.1", "192.0.2.0/24"} {
			s := parse(t, fmt.Sprintf("%sclients: {%q: %s}", tiers, id, entry))
			req := unverifiedVisitor()
			x, err := explain.Request(s, &req)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, w := range matchAll(t, s, req) {
				got = append(got, fmt.Sprintf("%s=%d", w.Rule.Name, w.Rule.Limit))
				if !slices.ContainsFunc(x.Rules, func(c explain.Consideration) bool { return c.Name == w.Rule.Name && c.Applies }) {
					t.Errorf("%s: %s: the explanation lacks %s: %+v", id, entry, w.Rule.Name, x)
				}
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s: %s: got %q, want %s", id, entry, got, want)
			}
		}
	}
}

func TestAnUnverifiedAddressIsBannedButNotExempt(t *testing.T) {
	const file = "tiers: {default: [{name: all, algorithm: token_bucket, limit: 1, window: 1h}]}\nclients: {192.0.2.0/24: {account: acme}}\n"
	for entry, needsAddress := range map[string]bool{
		"{ip: 192.0.2.1}":          true,
		"{ip: 192.0.2.0/24}":       true,
		`{client: "ip:192.0.2.1"}`: true,
		"{account: acme}":          true,
		"{route: /x}":              false,
	} {
		req := unverifiedVisitor()
		if l := parse(t, file+"blocked: ["+entry+"]").Lists().Listing(&req, time.Time{}); l.Kind != BlockedEntity {
			t.Errorf("%s does not ban the request", entry)
		}
		s := parse(t, file+"exempt: ["+entry+"]")
		if exempt := s.Lists().Listing(&req, time.Time{}).Kind == ExemptEntity; exempt == needsAddress {
			t.Errorf("%s: exempt is %t", entry, exempt)
		}
		req.UnverifiedIP = false
		if s.Lists().Listing(&req, time.Time{}).Kind != ExemptEntity {
			t.Errorf("%s does not exempt a verified address", entry)
		}
	}
	req := unverifiedVisitor()
	req.Key = "monitor"
	if parse(t, file+"exempt: [{client: monitor}]").Lists().Listing(&req, time.Time{}).Kind != ExemptEntity {
		t.Error("an exempt key is not exempt at an unverified address")
	}
}

func TestAnAPIKeyCannotNameTheEntryOfANetwork(t *testing.T) {
	for _, id := range []string{"192.0.2.0/24", "192.0.2.9"} {
		s := parse(t, fileOf(id))
		if got := matchAll(t, s, limit.Request{Key: id, IP: netip.MustParseAddr("198.51.100.7"), Claimed: true, Secret: true}); len(got) > 0 {
			t.Errorf("the key %s gets the rule %s", id, got[0].Rule.Name)
		}
	}
}

func TestAnUnverifiedAddressKeepsTheUsageOfItsRenamedCounter(t *testing.T) {
	const file = "tiers: {default: []}\nclients: {192.0.2.0/24: {rules: [%s]}}"
	before := parse(t, fmt.Sprintf(file, hourly("own", 1)))
	after := parse(t, fmt.Sprintf(file, hourly("own", 1, "counter: shared")))
	name := EntityName{Kind: ClientEntity, Name: "192.0.2.0/24"}
	former, _ := before.FormerCountersAfter(name, &after.Table, time.Unix(0, 0))
	after = withFormerCounters(after, map[EntityName][]renames.Former{name: former})

	used := string(matchAll(t, before, unverifiedVisitor())[0].Counter)
	var counters []string
	for _, w := range matchAll(t, after, unverifiedVisitor()) {
		counters = append(counters, string(w.Counter))
	}
	if !slices.Contains(counters, used) {
		t.Errorf("the request counts in %q, but its usage is in %q", counters, used)
	}
}
