//go:build !race

package transfer

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// standbyShell confirms each batch in a message that it uses again, as the reader of a connection does.
type standbyShell struct {
	confirmation ReplicateReply
	replies      int
}

func (s *standbyShell) Send(_ membership.NodeID, m Message) {
	s.confirmation.Confirmations = s.confirmation.Confirmations[:0]
	for _, b := range m.(*Replicate).Batches {
		s.confirmation.Confirmations = append(s.confirmation.Confirmations, Confirmation{Partition: b.Partition, Stream: b.Stream, Number: b.Number})
	}
}

func (s *standbyShell) Reply(Reply) { s.replies++ }
func (*standbyShell) Do(Action)     {}

// A shell may keep a message, so each one needs new memory: one allocation for the Replicate, and one for its counters.
func TestAChargeThatWaitsAllocatesOnlyItsMessage(t *testing.T) {
	p, mine := settled(t)
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 10, Window: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	name := []byte("alice")
	call := owner.Call{ID: owner.Seed(1).ID(name), Partition: mine[0], Charge: algorithm.Charge{Counter: name, Rule: rule, Cost: 1}}
	if err := p.table.Decide(p.now, &call, new(limit.Verdict)); err != nil {
		t.Fatal(err)
	}
	const runs = 50
	shell := new(standbyShell)
	allocations := testing.AllocsPerRun(runs, func() {
		p.Charge(call.Partition, call.ID, 1, 0, shell)
		p.ReplicateUrgent(p.now)
		p.Perform(shell)
		p.Receive(p.now, "b", 1, &shell.confirmation)
		p.Perform(shell)
	})
	if allocations > 2 || shell.replies != runs+1 {
		t.Errorf("%v allocations for each of %d replies; want 2 for each of %d", allocations, shell.replies, runs+1)
	}
}
