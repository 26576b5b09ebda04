package node

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

const receiptRules = `
tiers:
  open: [{name: open, algorithm: fixed_window, limit: 5, window: 2400h, on_failure: allow}]
  closed: [{name: closed, algorithm: fixed_window, limit: 5, window: 2400h, on_failure: deny}]
`

// A connection breaks with either a check or its answer on the way. Both look the same to the node that sent the
// check, so only the owner's receipts tell it whether to report an allowed request, or to refund a denied one.
func TestABrokenConnectionLeavesExactCounts(t *testing.T) {
	t.Parallel()
	const owner, gateway = 0, 1
	for name, c := range map[string]struct {
		tier     string
		from, to int // the direction in which data is lost
		want     int64
	}{
		"an allowed request whose check is lost is reported":  {"open", gateway, owner, 1},
		"an allowed request whose answer is lost counts once": {"open", owner, gateway, 1},
		"a denied request whose check is lost gets no refund": {"closed", gateway, owner, 0},
		"a denied request whose answer is lost is refunded":   {"closed", owner, gateway, 0},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				m := newMemory()
				set := parseRules(t, receiptRules)
				ownerNode := start(t, m.config(t, owner, set))
				cfg := m.config(t, gateway, set)
				cfg.Forwarder = true
				gatewayNode := start(t, cfg)
				defer stop(t, gatewayNode, ownerNode)
				time.Sleep(time.Second)

				// Without earlier usage, a refund too many would not show.
				const earlier = 2
				req := limit.Request{Key: "alice", Tier: c.tier}
				for range earlier {
					check(t, gatewayNode, req)
				}

				m.holdUp(c.from, c.to, 200*time.Millisecond)
				v := check(t, gatewayNode, req)
				if v.Source != limit.SourceFallback || v.Allowed != (c.want == 1) {
					t.Fatalf("on_failure has not decided: %+v", v)
				}
				m.sever(func(end string) bool { return hostOf(end) == host(gateway) })
				time.Sleep(2 * time.Second)

				if used := usageOf(t, ownerNode, req)[0]; used != earlier+c.want {
					t.Errorf("%d are used, want %d", used, earlier+c.want)
				}
			})
		})
	}
}
