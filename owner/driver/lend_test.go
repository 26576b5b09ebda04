package driver

import (
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// A silent member keeps the joiner from pulling, as the pace does in a large join.
func TestOnlyAJoinerNamesTheHolderThatLends(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a := m.join("a")
		m.join("b")
		time.Sleep(time.Second)
		m.mute("b", true)
		joiner := m.add("c")
		m.gossip()
		joiner.become(membership.Serving)
		time.Sleep(10 * latency)

		r := rule(t, limit.DurabilityAuto, 1000)
		hints := 0
		for i := range 64 {
			c := call(r, a.partition, i)
			_, _, errAtA := a.Lend(m.clock.Now(), c, new(borrow.Request))
			if notMine, ok := errors.AsType[*transfer.NotMine](errAtA); ok && notMine.Hint != "" {
				t.Errorf("counter %d: a names %q", i, notMine.Hint)
			}
			_, _, err := joiner.Lend(m.clock.Now(), c, new(borrow.Request))
			notMine, ok := errors.AsType[*transfer.NotMine](err)
			switch {
			case !ok:
				t.Errorf("counter %d: the joiner answers %v", i, err)
			case notMine.Hint == "a" && errAtA == nil:
				hints++
			case notMine.Hint != "":
				t.Errorf("counter %d: the joiner names %q, and a answers %v", i, notMine.Hint, errAtA)
			}
		}
		if hints == 0 {
			t.Error("the joiner never names the holder")
		}
	})
}
