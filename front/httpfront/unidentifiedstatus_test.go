package httpfront

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/limit"
)

func TestUnidentifiedStatus(t *testing.T) {
	needsKey := config(limited(t, 0))
	needsKey.Identity = identity(t, IdentityConfig{Key: []string{"header:X-API-Key"}})
	needsAttribute := config(limited(t, 0))
	needsAttribute.Checker = says{limit.Verdict{Rule: perMinute(t, 3), Reason: limit.MissingDimension}}
	usedUp := config(limited(t, 0))
	for _, test := range []struct {
		cfg    Config
		lines  []string
		want   int
		detail string
	}{
		{needsKey, nil, 400, "it needs the header X-Api-Key"},
		{needsAttribute, nil, 400, "lacks a value"},
		{usedUp, []string{"X-Forwarded-For: 198.51.100.7"}, 400, "trusted_proxies"},
		{usedUp, []string{"X-API-Key: a", "X-API-Key: b"}, 400, "appears 2 times"},
		{usedUp, []string{"X-Forwarded-For: 198.51.100.7", "X-API-Key: a"}, 429, "quota-exceeded"},
		{usedUp, nil, 429, "quota-exceeded"},
	} {
		h := New(test.cfg)
		w := do(h, from("192.0.2.1:1", "GET", "/v1/authorize?deny_status=429&unidentified_status=400", test.lines...))
		hasQuota := w.Header().Get("RateLimit-Policy") != ""
		if w.Code != test.want || !strings.Contains(w.Body.String(), test.detail) || hasQuota != (test.want == 429) {
			t.Errorf("%q: got %d %v %s, want %d and %q", test.lines, w.Code, w.Header(), w.Body, test.want, test.detail)
		}
		if w := do(h, from("192.0.2.1:1", "GET", "/v1/authorize?deny_status=429", test.lines...)); w.Code != 429 {
			t.Errorf("%q without the option: got %d, want 429", test.lines, w.Code)
		}
	}
}

// countsMistakes is a Checker that is also an Observer.
type countsMistakes struct {
	says
	reasons []string
}

func (c *countsMistakes) Unidentified(reason string) { c.reasons = append(c.reasons, reason) }

func TestRuleByAddressBehindAnUnknownProxyIsAMistake(t *testing.T) {
	rule := perMinute(t, 3)
	rule.PerAddress = true
	for _, test := range []struct {
		lines   []string
		want    int
		reasons []string
	}{
		{[]string{"X-API-Key: a", "X-Forwarded-For: 198.51.100.7"}, 400, []string{"shared_address"}},
		{[]string{"X-Forwarded-For: 198.51.100.7"}, 400, []string{"shared_address"}},
		{[]string{"X-API-Key: a"}, 429, nil},
	} {
		checker := &countsMistakes{says: says{limit.Verdict{Rule: rule, Limit: 3}}}
		cfg := config(limited(t, 0))
		cfg.Checker = checker
		w := do(New(cfg), from("192.0.2.1:1", "GET", "/v1/authorize?deny_status=429&unidentified_status=400", test.lines...))
		if w.Code != test.want || !slices.Equal(checker.reasons, test.reasons) {
			t.Errorf("%q: got %d and the mistakes %q, want %d and %q", test.lines, w.Code, checker.reasons, test.want, test.reasons)
		}
	}
}
