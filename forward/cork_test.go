package forward

import (
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// stepLog is a Cork that records its calls among other steps.
type stepLog []string

func (l *stepLog) Insert() { *l = append(*l, "insert") }
func (l *stepLog) Remove() { *l = append(*l, "remove") }

func TestReplicasLeaveWithTheChecksOfTheirRequest(t *testing.T) {
	for _, c := range []struct {
		owners []membership.NodeID
		want   []string
	}{
		{[]membership.NodeID{other, self}, []string{"insert", "charge", "ask", "remove"}},
		{[]membership.NodeID{self, third, other}, []string{"insert", "charge", "ask", "ask", "remove"}},
		{[]membership.NodeID{other, third}, []string{"ask", "ask"}},
	} {
		var steps stepLog
		f := newFixture(t, func(cfg *Config) {
			cfg.Cork = &steps
			cfg.Local = localFunc(func(_, _ int64, call *owner.Call, v *limit.Verdict) error {
				if call.Mode == algorithm.Take {
					steps = append(steps, "charge")
				}
				v.Allowed = true
				return nil
			})
		})
		peer := peerFunc(func(*owner.Call, int64) (limit.Verdict, error) {
			steps = append(steps, "ask")
			return limit.Verdict{Allowed: true}, nil
		})
		f.publish(t, map[membership.NodeID]Peer{other: peer, third: peer})
		var calls []owner.Call
		for _, id := range c.owners {
			calls = append(calls, owner.Call{Charge: algorithm.Charge{Counter: f.nameOf(t, id), Rule: tokens(t, 5), Cost: 1}})
		}
		err := f.DecideAll(t.Context(), calls, make([]limit.Verdict, len(calls)))
		f.Close()
		if err != nil || !slices.Equal(steps, c.want) {
			t.Errorf("owners %v: steps %v and error %v, want %v", c.owners, steps, err, c.want)
		}
	}
}
