package gossip

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

// A busy node reads the announcement and the departure together, so no view shows the member as draining.
func TestBusyNodeTellsLeavingFromCrashing(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(3)
		busy, leaving, crashing := nodes[0], nodes[1], nodes[2]
		busy.host.Pause()
		if err := leaving.Leave(w.t.Context()); err != nil {
			w.t.Fatal(err)
		}
		busy.host.Resume()
		w.kill(crashing)
		w.eventually(20*time.Second, "both are gone", func() bool { return busy.sees("n1") })
		if !busy.Drained(leaving.Self()) {
			w.t.Error("the member that left counts as lost")
		}
		if busy.Drained(crashing.Self()) {
			w.t.Error("the member that crashed counts as having left")
		}
	})
}

// After a rule change, all members broadcast records of the same length, and memberlist can drop one of them;
// see repeatAnnouncements. This test makes it drop the announcement that a node is draining.
func TestLeaveAfterRuleChange(t *testing.T) {
	withWorld(t, func(w *world) {
		nodes := w.cluster(2)
		staying, leaving := nodes[0], nodes[1]
		time.Sleep(2 * time.Second) // the broadcast queues are empty afterwards
		for version := range uint64(2) {
			leaving.Update(func(m *membership.Member) { m.Rules.Version = version + 1 })
		}
		left := make(chan error)
		go func() { left <- leaving.Leave(w.t.Context()) }()
		synctest.Wait()

		// A ping delivers the other member's new record before the next round of gossip. It has a wrong name,
		// because a reply would carry the announcement.
		staying.Update(func(m *membership.Member) { m.Rules.Version = 2 })
		staying.list.Ping("nobody", net.UDPAddrFromAddrPort(leaving.addr))

		if err := <-left; err != nil {
			w.t.Fatal(err)
		}
		w.eventually(time.Second, "the member is gone", func() bool { return staying.sees("n1") })
		if !staying.Drained(leaving.Self()) {
			w.t.Error("the member that left counts as lost")
		}
	})
}
