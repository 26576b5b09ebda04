package cluster

import (
	"context"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// Stall stops the node's process for d, or until ctx ends. Unlike Pause, it does not change the node's state, so
// the steps of a scenario may kill, restart or freeze the node meanwhile. It does nothing to a node that is down.
func (n *Node) Stall(ctx context.Context, d time.Duration) error {
	n.mu.Lock()
	proc, state := n.proc, n.state
	n.mu.Unlock()
	if state == down {
		return nil
	}
	h := n.cluster.History
	began := h.Now()
	if err := proc.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	_ = timing.Sleep(ctx, d)
	err := n.endStall(proc)
	h.Mark(history.Event{At: began, Took: h.Now() - began, Kind: history.Stalled, Node: n.Number, Text: n.Name})
	return err
}

// endStall lets the process continue, unless the scenario has frozen the node.
func (n *Node) endStall(proc *launch.Process) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state == paused {
		return nil
	}
	return proc.Signal(syscall.SIGCONT)
}
