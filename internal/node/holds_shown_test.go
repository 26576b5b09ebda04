package node

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// holdMetrics sums the series about holds over the nodes, and leaves out those that are 0.
func holdMetrics(t *testing.T, nodes ...*Node) map[string]float64 {
	t.Helper()
	sums := map[string]float64{}
	for _, n := range nodes {
		registry := n.Registry()
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				name := strings.TrimPrefix(f.GetName(), "ringlimit_")
				for _, l := range m.GetLabel() {
					name += " " + l.GetValue()
				}
				sums[name] += m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	maps.DeleteFunc(sums, func(name string, sum float64) bool {
		return sum == 0 || !strings.HasPrefix(name, "hold") && !strings.HasPrefix(name, "held") && !strings.HasPrefix(name, "settle")
	})
	return sums
}

func TestHoldsAreShown(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := holding(t, newMemory(), 2)
		defer stop(t, nodes...)
		n, req := nodes[0], limit.Request{Key: "k", Tier: "llm"}
		var holds []*limit.Hold
		for range 5 { // the last is refused, and is no hold that ends
			h, _ := reserve(t, n, req)
			holds = append(holds, h)
		}
		holds[0].Settle(1500)
		holds[1].Settle(2070)
		n.Keep(holds[2], time.Second)
		time.Sleep(3 * time.Second)

		want := map[string]float64{
			"holds": 2, "held": 2, "holds_ended_total settle": 4, "holds_ended_total ttl": 2,
			"settled_total llm/tokens less": 500, "settled_total llm/tokens more": 70,
		}
		if got := holdMetrics(t, nodes...); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		is := nodes[1].Status(t.Context())
		if a, b := is.Nodes[0], is.Nodes[1]; a.Holds != 2 || b.Holds != 0 || a.Held+b.Held != 2 {
			t.Errorf("%+v", is.Nodes)
		}
		if !slices.ContainsFunc(is.Refused, func(c status.Client) bool { return c.Rule == "llm/parallel" && c.Reason == "in_use" }) {
			t.Errorf("%+v", is.Refused)
		}
		for _, want := range []string{"4 at once, concurrency", "10000 per 100000h, fixed_window, estimate 2000", "100 requests per 100000h, fixed_window"} {
			if !slices.ContainsFunc(is.Rules, func(r status.Rule) bool { return r.Limit == want }) {
				t.Errorf("no rule is %q: %+v", want, is.Rules)
			}
		}
	})
}

func TestLostSettlesAreShown(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := holding(t, m, 2)
		defer stop(t, nodes...)
		n := nodes[0]
		var holds []*limit.Hold
		for key := range 20 {
			h, _ := reserve(t, n, limit.Request{Key: fmt.Sprint(key), Tier: "llm"})
			holds = append(holds, h)
		}
		m.isolate(1)
		for _, h := range holds {
			h.Settle(2000)
		}
		n.holds.Requester.Repeat(n.clock.Now() + int64(DefaultSplitWait+2*time.Minute))
		m.heal(1)
		// Only the tokens have a cost to lose.
		if lost := holdMetrics(t, n)["settles_lost_total"]; lost < 1 || lost > 20 {
			t.Errorf("%v are lost", lost)
		}
		if is := n.Status(t.Context()); !slices.ContainsFunc(is.Problems, func(p status.Problem) bool {
			return p.Severity == status.Warning && p.Text == "The cost of some holds may not have been counted on "+n.Name()
		}) {
			t.Errorf("%+v", is.Problems)
		}
	})
}
