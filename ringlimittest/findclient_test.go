package ringlimittest_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

const tieredRules = `
tiers:
  default:
    - {name: quota, algorithm: fixed_window, limit: 2, window: month}
  free:
    - {name: org, by: [attribute org], algorithm: fixed_window, limit: 100, window: month}
    - {name: quota, priority: 1, algorithm: sliding_window_log, limit: 2, window: 1h, block_for: 2h}
    - {name: total, by: [everyone], algorithm: fixed_window, limit: 100, window: month}
  pro:
    - {name: org, by: [attribute org], algorithm: fixed_window, limit: 100, window: month}
    - {name: burst, priority: 1, algorithm: token_bucket, limit: 2, window: 1h}
    - {name: total, by: [everyone], algorithm: fixed_window, limit: 100, window: month}
  closed:
    - {name: none, algorithm: fixed_window, limit: 0, window: 1h}
clients:
  acme: {tier: pro}
  monthly: {billing_day: 17}
`

func tieredSet(t *testing.T) *rules.Set {
	t.Helper()
	set, err := rules.Parse("rules.yaml", []byte(tieredRules))
	if err != nil {
		t.Fatal(err)
	}
	return rulestest.Public(rulestest.Internal(set).WithIPv6Prefix(56))
}

// Whichever key and tier a client was counted under, usage finds the denial by any name of the client, and a
// reset ends it. The reset reports a change only the first time, and leaves other clients alone.
func TestLawUsageAndResetFindTheClient(t *testing.T) {
	type client struct{ counted, typed []string }
	clients := []client{
		{[]string{"alice"}, []string{"alice"}},
		{[]string{"acme"}, []string{"acme"}},
		{[]string{"203.0.113.256"}, []string{"203.0.113.256"}},
		{[]string{"192.0.2.1", "ip:192.0.2.1"}, []string{"192.0.2.1", "IP:192.0.2.1", "::ffff:192.0.2.1", "192.0.2.1:80", "192.0.2.1/32"}},
		{[]string{"2001:db8::", "ip:2001:db8::"}, []string{"2001:DB8:0:1::5", "[2001:db8::5]:443", "ip:2001:db8::9", "2001:db8::/56"}},
	}
	set := tieredSet(t)
	rapid.Check(t, func(t *rapid.T) {
		c := rapid.SampledFrom(clients).Draw(t, "client")
		tier := rapid.SampledFrom([]string{"", "default", "free", "pro"}).Draw(t, "tier")
		sent := limit.Request{Key: rapid.SampledFrom(c.counted).Draw(t, "counted"), Tier: tier}
		typed := limit.Request{Key: rapid.SampledFrom(c.typed).Draw(t, "typed")}
		if !strings.HasPrefix(strings.ToLower(typed.Key), "ip:") {
			typed.IP, _ = netip.ParseAddr(c.counted[0]) // the commands send the address too
		}
		neighbor := limit.Request{Key: "ip:2001:db8:0:100::", Tier: tier}
		l := ringlimittest.New(set)
		allowed := func(req limit.Request) bool {
			v, _ := l.Check(t.Context(), req)
			return v.Allowed
		}
		for range 3 {
			allowed(sent)
			allowed(neighbor)
		}

		usage, err := l.Usage(t.Context(), typed)
		usedUp := slices.DeleteFunc(slices.Concat(usage.Limits, usage.OtherTiers), func(u limit.LimitUsage) bool { return u.Remaining > 0 })
		if err != nil || len(usedUp) != 1 || usedUp[0].Used != 2 {
			t.Fatalf("used up: %+v, %v", usedUp, err)
		}
		for _, want := range [][]limit.ClearedLimit{{{Rule: usedUp[0].Rule, Tier: usedUp[0].Tier}}, nil} {
			result, err := l.Reset(t.Context(), typed, "")
			if err != nil || !slices.Equal(result.Cleared, want) {
				t.Fatalf("got %+v, %v; want %+v", result, err, want)
			}
		}
		if !allowed(sent) || allowed(neighbor) {
			t.Fatal("the reset must affect the client, and nobody else")
		}
	})
}

func TestWhatAResetLeavesAlone(t *testing.T) {
	l := ringlimittest.New(tieredSet(t))
	l.Check(t.Context(), limit.Request{Key: "ip:192.0.2.1", Tier: "free", IP: netip.MustParseAddr("192.0.2.1")})
	for _, req := range []limit.Request{
		{Key: "192.0.2.1"},
		{Key: "192.0.2.1", IP: netip.MustParseAddr("192.0.2.2")},
		{Key: "IP:192.0.2.1", Tier: "pro"},
		{Key: "IP:192.0.2.1", Literal: true},
		{Key: "IP:192.0.2.1", Secret: true},
		{Key: "IP:192.0.2.1", Claimed: true},
		{Key: "IP:192.0.2.1/24"},
	} {
		if result, err := l.Reset(t.Context(), req, ""); err != nil || len(result.Cleared) > 0 {
			t.Errorf("%+v: %+v, %v", req, result, err)
		}
	}
}

func TestResetOfASharedLimit(t *testing.T) {
	for key, want := range map[string][]limit.ClearedLimit{
		"":      {{Rule: "total", Tier: "free"}, {Rule: "total", Tier: "pro"}},
		"alice": {{Rule: "total", Tier: "free"}},
		"carol": nil,
	} {
		l := ringlimittest.New(tieredSet(t))
		l.Check(t.Context(), limit.Request{Key: "alice", Tier: "free"})
		l.Check(t.Context(), limit.Request{Key: "bob", Tier: "pro"})
		if result, err := l.Reset(t.Context(), limit.Request{Key: key}, "total"); (err != nil) != (want == nil) || !slices.Equal(result.Cleared, want) {
			t.Errorf("key %q: %+v, %v; want %+v", key, result, err, want)
		}
	}
}

func TestResetLeavesTheGroupAloneInOtherTiers(t *testing.T) {
	l := ringlimittest.New(tieredSet(t))
	org := map[string]string{"org": "o"}
	l.Check(t.Context(), limit.Request{Key: "alice", Tier: "free", Attributes: org})
	l.Check(t.Context(), limit.Request{Key: "bob", Tier: "pro", Attributes: org})
	result, err := l.Reset(t.Context(), limit.Request{Key: "alice", Attributes: org}, "org")
	if err != nil || !slices.Equal(result.Cleared, []limit.ClearedLimit{{Rule: "org", Tier: "free"}}) {
		t.Errorf("got %+v, %v", result, err)
	}
}

func TestAnUnusedMonthHasItsRenewalDate(t *testing.T) {
	l := ringlimittest.New(tieredSet(t))
	got := usageOf(t, l, limit.Request{Key: "monthly"}).Limits
	if len(got) != 1 || !got[0].ResetAt.Equal(time.Date(2000, 1, 17, 0, 0, 0, 0, time.UTC)) {
		t.Errorf("got %+v", got)
	}
}
