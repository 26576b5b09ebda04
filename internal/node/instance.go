package node

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/disk"
)

// An Instance connects limiter.Open with its node.
type Instance struct {
	// MayUseFreePorts lets the node join from free ports if it cannot have its peer port or its gossip port.
	MayUseFreePorts bool

	second       *Node  // the node, if it is on free ports and its settings make it an owner
	takenDataDir string // the data directory in those settings; the first process has it, so the node only forwards
	loggedReason atomic.Value
}

var errDataDirTaken = errors.New("the other process has the data directory; stop the old process before you start the new process, and start the service before its jobs and workers")

// LacksDataDir reports whether the node only forwards because another process had its data directory.
func (i *Instance) LacksDataDir() bool { return i.takenDataDir != "" }

// FirstProcessHasEnded reports whether the data directory is free, and no member has the default ports. The node must
// lack its data directory.
func (i *Instance) FirstProcessHasEnded() bool {
	own, _ := netip.ParseAddrPort(i.second.GossipAddr())
	home := netip.AddrPortFrom(own.Addr(), i.second.cfg.homePort).String()
	hasPorts := func(m membership.Member) bool { return m.Gossip == home }
	return !slices.ContainsFunc(i.second.others(), hasPorts) && !disk.InUse(i.takenDataDir)
}

// CanTakeOver returns an error if the node is a second process that could not replace the first. Call it after Start.
func (i *Instance) CanTakeOver(ctx context.Context) error {
	var err error
	switch {
	case i.second == nil:
	case i.LacksDataDir():
		err = errDataDirTaken
	case i.second.life.State().Leaving():
		return forward.ErrLeft
	default:
		err = i.second.joiner.CanTakeOver(ctx)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	err = fmt.Errorf("this process started beside another process and cannot take over its counters: %w; if this process is a job or a worker, set RINGLIMIT_OWNER=false", err)
	if i.loggedReason.Swap(err.Error()) != err.Error() { // deploy tools show only the status
		i.second.cfg.Logger.Warn("this instance is not ready", "reason", err)
	}
	return err
}
