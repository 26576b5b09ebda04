package node

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// A node that is to ignore the case of paths does so with the rules that it begins
// with, and with those that come later.
func TestIgnorePathCase(t *testing.T) {
	t.Parallel()
	const file = `tiers: {default: [{name: charges, route_pattern: POST /V1/Charges, algorithm: fixed_window, limit: 1, window: 1h},
  {name: rest, algorithm: fixed_window, limit: 0, window: 1h}]}`
	bubble.Test(t, func(t *testing.T) {
		cfg := newMemory().config(t, 0, parseRules(t, file))
		cfg.IgnorePathCase = true
		n := start(t, cfg)
		defer stop(t, n)
		ask := func(route string) bool {
			t.Helper()
			v, err := n.Check(t.Context(), limit.Request{Key: "k", Route: route})
			if err != nil {
				t.Fatal(err)
			}
			return v.Allowed
		}
		if !ask("POST /v1/charges") || ask("POST /V1/CHARGES") {
			t.Error("the rules of the start do not ignore it")
		}
		putLimits(t, n, "default", []byte(`{"route_pattern":"/Other","algorithm":"fixed_window","limit":1,"window_s":3600}`))
		if !ask("GET /oTHER") || ask("GET /other/") || ask("POST /v1/charges") {
			t.Error("changed rules do not ignore it")
		}
	})
}
