package match_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

func TestRulesThatHold(t *testing.T) {
	file, err := Parse("f", []byte(`tiers: {default: [{name: parallel, algorithm: concurrency, limit: 20},
  {name: tokens, algorithm: token_bucket, limit: 100000, window: 1m, estimate: 2000},
  {name: calls, algorithm: token_bucket, limit: 60, window: 1m, count: requests}]}`))
	if err != nil {
		t.Fatal(err)
	}
	body, _ := file.TierJSON("default")
	travelled, err := new(Set).With(map[EntityName][]byte{{Kind: TierEntity, Name: "default"}: body})
	if changes := diff.Sets(travelled, file); err != nil || len(changes) > 0 {
		t.Fatal(err, changes)
	}
	var m Matches
	req := limit.Request{Key: "k", Claimed: true, IP: netip.MustParseAddr("192.0.2.1"), AsRuled: true}
	if err := travelled.Match(&req, &m); err != nil || len(m.Winners) != 6 {
		t.Fatal(err, m.Winners)
	}
	for i, w := range m.Winners { // the limits by address hold as their rules do
		kind, cost := w.Rule.Reservation(&req)
		if kind != []algorithm.HoldKind{algorithm.Exact, algorithm.Guess, algorithm.NoHold}[i%3] || cost != []int64{1, 2000, 1}[i%3] {
			t.Errorf("%s: %v, %d", w.Rule.Name, kind, cost)
		}
	}
}

func TestWrongRulesThatHold(t *testing.T) {
	for fields, want := range map[string]string{
		"algorithm: concurrency, limit: 1, window: 1s":                                 "window: does not apply",
		"algorithm: concurrency, limit: 1, burst: 2":                                   "burst: applies only to",
		"algorithm: concurrency, limit: 1, durability: sync":                           "durability: does not apply",
		"algorithm: concurrency, limit: 1, scope: global":                              "scope: is global",
		"algorithm: concurrency, limit: 1, estimate: 5":                                "estimate: does not apply",
		"algorithm: concurrency, limit: 100001":                                        "at most 100000",
		"algorithm: token_bucket, limit: 1, window: 1s, estimate: 0":                   "estimate: is 0",
		"algorithm: token_bucket, limit: 1, window: 1s, count: tokens":                 "must be cost or requests",
		"algorithm: token_bucket, limit: 1, window: 1s, count: requests, estimate: 10": "no effect with count: requests",
	} {
		if _, err := Parse("f", []byte("tiers: {default: [{name: a, "+fields+"}]}")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", fields, err, want)
		}
	}
}
