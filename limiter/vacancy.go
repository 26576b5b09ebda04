package limiter

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/membership"
)

// A process that finds the default ports taken only forwards. But it may be the service itself, which has started after a
// job or a worker. So once no other process on its host owns counters, it starts a second node that does. The first node
// stays, because the program may have its pointer.

const (
	// vacancyEvery is how often such a process looks at the members on its host.
	vacancyEvery = 2 * time.Second
	// vacancyPause is how long it waits after the second node has failed to start.
	vacancyPause = time.Minute
)

// portFallback returns what the first node of a process does if its ports are taken.
func portFallback(s *settings.Settings) node.PortFallback {
	if s.IsGiven("peer") || s.IsGiven("gossip") {
		return node.Fail
	}
	return node.ForwardOnFreePorts
}

// lostItsPorts reports whether the node only forwards although its settings make it an owner.
func (e *embeddedNode) lostItsPorts() bool {
	forwards := func(m membership.Member) bool { return string(m.ID) == e.node.Name() && !m.Owner }
	return e.inputs.Settings.Owner && slices.ContainsFunc(e.node.Members(), forwards)
}

// fillVacancy starts e.owner when the host has no other owner. It returns then, or when ctx ends.
func (e *embeddedNode) fillVacancy(ctx context.Context, log *slog.Logger) {
	s := e.inputs.Settings
	for pause := time.Duration(0); wait.Sleep(ctx, pause) == nil; {
		pause = vacancyEvery
		fallback, vacant := vacancy(e.node.Members(), e.node.GossipAddr(), s.Gossip)
		if !vacant {
			continue
		}
		owner, err := startNode(ctx, s, fallback, log)
		if err == nil {
			e.inputs.Log.Info("no other process on this host owns counters, so this process has started a node that does", "name", owner.node.Name())
			e.owner = owner
			return
		}
		if ctx.Err() == nil {
			e.inputs.Log.Warn("no process on this host owns counters, and this process cannot start a node that does; retrying", "error", err)
		}
		pause = vacancyPause
	}
}

// vacancy reports whether the host of the gossip address self has no owner, and what a new owner should do about taken
// ports. It may use free ports only if a forwarder has the default ports, since the process that has them is otherwise
// likely to be an owner that is just starting.
func vacancy(members []membership.Member, self, defaultGossip string) (fallback node.PortFallback, vacant bool) {
	ownHost, _, _ := net.SplitHostPort(self)
	_, defaultPort, _ := net.SplitHostPort(defaultGossip)
	for _, m := range members {
		host, port, _ := net.SplitHostPort(m.Gossip)
		switch {
		case host != ownHost:
		case m.Owner:
			return node.Fail, false
		case port == defaultPort:
			fallback = node.OwnOnFreePorts
		}
	}
	return fallback, true
}
