package match_test

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// Lookups, exports, quota events and other regions would otherwise take the preflights for a customer's usage.
func TestCountersOfPreflightsBelongToNoRule(t *testing.T) {
	set, err := rules.Parse("rules.yaml", []byte(`
tiers:
  default: [{name: client, scope: global, algorithm: fixed_window, limit: 3, window: day}]
clients:
  token_bucket: {rules: [{name: client, algorithm: fixed_window, limit: 3, window: day}]}
`))
	if err != nil {
		t.Fatal(err)
	}
	inCode := &limit.CallerLimit{Name: "client", Algorithm: limit.TokenBucket, Limit: 3, Window: limit.MinWindow}
	for _, req := range []limit.Request{{Key: "ann"}, {Key: "token_bucket"}, {Key: "ann", Limit: inCode}} {
		req.Preflight = true
		var m Matches
		if err := set.Match(&req, &m); err != nil || len(m.Winners) != 1 {
			t.Fatalf("%+v: got %+v, %v", req, m.Winners, err)
		}
		w := m.Winners[0]
		if c, ok := ParseCounter(w.Counter); ok {
			t.Errorf("%q parses as %+v", w.Counter, c)
		}
		if name, ok := w.Counter.Parse(); ok {
			t.Errorf("%q is described as %+v", w.Counter, name)
		}
		if w.Rule.Scope != limit.ScopeRegion || w.Rule.Limit != 3 {
			t.Errorf("%q has the rule %+v", w.Counter, w.Rule.Spec)
		}
	}
}
