package node

import (
	"bytes"
	"strconv"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership/level"
)

const (
	oldRelease = `
tiers:
  default: [{name: api, algorithm: fixed_window, limit: 5, window: 8760h}]
`
	// newRelease changes the rule api, and adds the rule sms, which takes precedence for its route, and the tier pro.
	newRelease = `
tiers:
  default:
    - {name: sms, route_pattern: POST /sms, algorithm: fixed_window, limit: 2, window: 8760h}
    - {name: api, algorithm: fixed_window, limit: 7, window: 8760h}
  pro: [{name: api, algorithm: fixed_window, limit: 9, window: 8760h}]
`
)

// wantAllowed sends requests of many clients to the nodes in turn, so that every node owns some of the counters.
func wantAllowed(t *testing.T, want int, req limit.Request, nodes ...*Node) {
	t.Helper()
	prefix := req.Key
	for client := range 12 {
		req.Key = prefix + strconv.Itoa(client)
		allowed := 0
		for i := range 10 {
			if check(t, nodes[i%len(nodes)], req).Allowed {
				allowed++
			}
		}
		if allowed != want {
			t.Errorf("%+v: %d requests are allowed, want %d", req, allowed, want)
		}
	}
}

func TestCanariesEnforceWhatTheirReleaseAdds(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		cfg := m.config(t, 0, parseRules(t, oldRelease))
		cfg.Level = level.Minimum
		old := start(t, cfg)
		first := start(t, m.config(t, 1, parseRules(t, newRelease)))
		wantAllowed(t, 2, limit.Request{Key: "at once", Route: "POST /sms"}, first)
		second := start(t, m.config(t, 2, parseRules(t, newRelease)))
		settle(t, old, first, second)

		sms := limit.Request{Key: "sms", Route: "POST /sms"}
		wantAllowed(t, 2, sms, first, second)
		wantAllowed(t, 9, limit.Request{Key: "pro", Tier: "pro"}, first, second)
		wantAllowed(t, 5, limit.Request{Key: "api"}, old, first, second)
		wantAllowed(t, 5, limit.Request{Key: "old", Route: "POST /sms"}, old)
		if !bytes.Equal(first.LimitsJSON(), old.LimitsJSON()) || first.RulesETag() != old.RulesETag() {
			t.Errorf("the canary shows %s as the cluster's rules", first.LimitsJSON())
		}

		stop(t, old)
		wantAllowed(t, 0, sms, first, second)
		time.Sleep(70 * time.Second)
		hasFile(t, first, live.FileApplied)
		wantAllowed(t, 0, sms, first, second)
		wantAllowed(t, 7, limit.Request{Key: "later"}, first, second)
		stop(t, first, second)
	})
}

func TestRolledBackCanaryLeavesNoRules(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	bubble.Test(t, func(t *testing.T) {
		r := newReplicas(t, parseRules(t, oldRelease))
		before := r.nodes[0].LimitsJSON()
		r.restart(1, parseRules(t, newRelease))
		wantAllowed(t, 2, limit.Request{Key: "canary", Route: "POST /sms"}, r.nodes[1])
		r.restart(2, parseRules(t, oldRelease))
		wantAllowed(t, 0, limit.Request{Key: "canary", Route: "POST /sms"}, r.nodes[1])
		r.restart(1, parseRules(t, oldRelease))
		for _, n := range r.nodes {
			if enforced := n.Rules().LimitsJSON(); !bytes.Equal(enforced, before) {
				t.Errorf("%s enforces %s", n.Name(), enforced)
			}
		}
		stop(t, r.nodes...)
	})
}
