package limiter

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

// A member of a cluster cannot adopt a data directory, so a second process with a join list and a directory only forwards.
// But that process may be the service itself, which has started after a job. So when the first process has ended, it starts
// another node, which has the default ports and the directory. The forwarder stays, because the program may have its pointer.

const (
	// dataDirEvery is how often a second process looks whether the first process has ended.
	dataDirEvery = 500 * time.Millisecond
	// ownerRetryPause is how long it waits after the owner has failed to start.
	ownerRetryPause = 5 * time.Second
)

// inheritDataDir starts e.owner when the first process has ended. It returns then, or when ctx ends.
func (e *embeddedNode) inheritDataDir(ctx context.Context, log *slog.Logger) {
	for pause := dataDirEvery; timing.Sleep(ctx, pause) == nil; {
		pause = dataDirEvery
		if !e.instance.FirstProcessHasEnded() {
			continue
		}
		owner, err := startNode(ctx, e.inputs.Settings, false, log)
		if err == nil {
			e.inputs.Log.Info("the process that had the data directory has ended, so this process has started a node that uses the directory", "name", owner.node.Name())
			e.owner.Store(owner)
			return
		}
		if ctx.Err() == nil {
			e.inputs.Log.Warn("the data directory is free, but this process cannot start a node that uses it; retrying", "error", err)
		}
		pause = ownerRetryPause
	}
}

// hasMet reports whether the other node is among this node's members.
func (e *embeddedNode) hasMet(other *embeddedNode) bool {
	isOther := func(m membership.Member) bool { return m.Gossip == other.node.GossipAddr() }
	return slices.ContainsFunc(e.node.Members(), isOther)
}
