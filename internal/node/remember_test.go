package node

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// listPause is how long a node waits after it has written its member list.
const listPause = time.Second

// withUnwrittenList starts a node with a data directory, and the given number of other nodes. Two further members
// then leave, the second during the pause that follows a write of the node's list.
func withUnwrittenList(t *testing.T, count int) (n *Node, others []*Node, restart func() *Node) {
	t.Helper()
	m, dir := newMemory(), t.TempDir()
	set := parseRules(t, `tiers: {default: [{name: all, algorithm: fixed_window, limit: 5, window: 1h}]}`)
	restart = func() *Node {
		cfg := m.config(t, 0, set)
		cfg.DataDir = dir
		return start(t, cfg)
	}
	all := []*Node{restart()}
	for i := range count + 2 {
		all = append(all, start(t, m.config(t, i+1, set)))
	}
	settle(t, all...)
	time.Sleep(3 * listPause)

	n, first, second := all[0], all[1], all[2]
	leave(t, first)
	awaitListLength(t, n, count+2)
	leave(t, second)
	awaitBriefly(t, "the second member has left", func() bool { return len(n.Members()) == count+1 })
	if listed := n.files.List(); !listed.Has(second.id()) {
		t.Errorf("the list is already %v, so the member did not leave during the pause", listed)
	}
	return n, all[3:], restart
}

func TestANodeThatStopsJustAfterAMemberLeftRestartsAlone(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n, _, restart := withUnwrittenList(t, 0)
		stop(t, n)

		n = restart()
		defer stop(t, n)
		if err := n.whyNotServing(); err != nil {
			t.Errorf("after the restart: %v", err)
		}
	})
}

// Each new list has a higher count. After two of them, the list of a node that has left could outrank a later list of
// the nodes that stay.
func TestANodeThatHandsOffWritesOnlyTheListOfItsSuccessors(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n, others, _ := withUnwrittenList(t, 1)
		defer stop(t, others...)
		before := n.files.List()
		if err := n.Drain(t.Context()); err != nil {
			t.Error(err)
		}
		time.Sleep(3 * listPause) // the pause ends during the drain
		if during := n.files.List(); !during.Equal(*before) {
			t.Errorf("during the drain, the list went from %v to %v", before, during)
		}
		wantCount := others[0].files.List().Count + 1
		stop(t, n)

		after, stays := n.files.List(), others[0].id()
		if len(after.Members) != 1 || !after.Has(stays) || after.Count != wantCount {
			t.Errorf("the last list is %v, want only %s and the count %d", after, stays, wantCount)
		}
	})
}

// leave is like stop, but returns as soon as the node has left.
func leave(t *testing.T, n *Node) {
	t.Helper()
	if err := n.Leave(t.Context()); err != nil {
		t.Errorf("%s: leave: %v", n.Name(), err)
	}
}

// awaitListLength returns just after the node has written a list of that length, when its pause begins.
func awaitListLength(t *testing.T, n *Node, length int) {
	t.Helper()
	awaitBriefly(t, "the list is written", func() bool { return len(n.files.List().Members) == length })
}

// awaitBriefly polls often enough to leave most of a pause to the test.
func awaitBriefly(t *testing.T, what string, holds func() bool) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for !holds() {
		if time.Now().After(deadline) {
			t.Errorf("timed out waiting until %s", what)
			return
		}
		time.Sleep(time.Millisecond)
	}
	synctest.Wait()
}
