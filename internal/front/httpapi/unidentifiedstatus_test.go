package httpapi

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/limit"
)

func TestUnidentifiedStatus(t *testing.T) {
	needsKey := config(fronttest.Limited(t, 0))
	needsKey.Identity = identity(t, gate.IdentityConfig{Key: []string{"header:X-API-Key"}})
	needsAttribute := config(fronttest.Limited(t, 0))
	needsAttribute.Checker = fronttest.Node(fronttest.Says{Verdict: limit.Verdict{Rule: fronttest.PerMinute(t, 3).Public(), Reason: limit.MissingDimension}})
	usedUp := config(fronttest.Limited(t, 0))
	usedUp.Checker = fronttest.Node(fronttest.Says{Verdict: limit.Verdict{Rule: fronttest.PerMinute(t, 3).Public()}})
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
		w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/v1/authorize?deny_status=429&unidentified_status=400", test.lines...))
		hasQuota := w.Header().Get("RateLimit-Policy") != ""
		if w.Code != test.want || !strings.Contains(w.Body.String(), test.detail) || hasQuota != (test.want == 429) {
			t.Errorf("%q: got %d %v %s, want %d and %q", test.lines, w.Code, w.Header(), w.Body, test.want, test.detail)
		}
		if w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/v1/authorize?deny_status=429", test.lines...)); w.Code != 429 {
			t.Errorf("%q without the option: got %d, want 429", test.lines, w.Code)
		}
	}
}

// countsMistakes is a Checker that notes unidentified requests.
type countsMistakes struct {
	fronttest.Says
	reasons []string
}

func (c *countsMistakes) Unidentified(reason string) { c.reasons = append(c.reasons, reason) }

func TestRuleByAddressBehindAnUnknownProxyIsAMistake(t *testing.T) {
	rule, blocking := fronttest.PerMinute(t, 3), fronttest.PerMinute(t, 3)
	rule.PerAddress, blocking.PerAddress = true, true
	if err := blocking.SetBlockFor(time.Hour); err != nil {
		t.Fatal(err)
	}
	backstop := fronttest.PerMinute(t, 3)
	backstop.Quiet = true
	const key, forwarded = "X-API-Key: a", "X-Forwarded-For: 198.51.100.7"
	for name, test := range map[string]struct {
		denial    limit.Verdict
		lines     []string
		isMistake bool
	}{
		"with a key":    {limit.Verdict{Rule: rule.Public()}, []string{key, forwarded}, true},
		"without a key": {limit.Verdict{Rule: rule.Public()}, []string{forwarded}, true},
		"block_for":     {limit.Verdict{Rule: blocking.Public(), Reason: limit.Blocked}, []string{key, forwarded}, true},
		"the backstop":  {limit.Verdict{Rule: backstop.Public()}, []string{key, forwarded}, true},
		"no proxy":      {limit.Verdict{Rule: rule.Public()}, []string{key}, false},
		"blocked list":  {limit.Verdict{Rule: fronttest.PerMinute(t, 3).Public(), Reason: limit.Blocked}, []string{key, forwarded}, false},
		"cost too high": {limit.Verdict{Rule: rule.Public(), Reason: limit.CostExceedsLimit}, []string{key, forwarded}, false},
	} {
		checker := &countsMistakes{Says: fronttest.Says{Verdict: test.denial}}
		cfg := config(fronttest.Limited(t, 0))
		cfg.Checker = fronttest.Node(checker)
		w := fronttest.Do(New(cfg), fronttest.From("192.0.2.1:1", "GET", "/v1/authorize?deny_status=429&unidentified_status=400", test.lines...))
		wantStatus, wantReasons := 429, []string(nil)
		if test.isMistake {
			wantStatus, wantReasons = 400, []string{"shared_address"}
		}
		if w.Code != wantStatus || !slices.Equal(checker.reasons, wantReasons) {
			t.Errorf("%s: got %d and the mistakes %q, want %d and %q", name, w.Code, checker.reasons, wantStatus, wantReasons)
		}
	}
}
