package node

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/ringlimit/ringlimit/forward"
)

// An Instance connects limiter.Open with its node. It travels in the context of Start, because a field of
// ringlimit.Config would offer it to every program.
type Instance struct {
	// MayUseFreePorts lets the node join from free ports if it cannot have its peer port or its gossip port.
	MayUseFreePorts bool

	second       *Node // the node, if it is on free ports and its settings make it an owner
	lacksDataDir bool  // that node only forwards, because the first process has its data directory
	warnOnce     sync.Once
}

var errDataDirTaken = errors.New("two processes cannot share a data directory; stop the old process before you start the new process, or remove RINGLIMIT_DATA_DIR")

// CanTakeOver returns an error if the node is a second process that could not replace the first. Call it after Start.
func (i *Instance) CanTakeOver(ctx context.Context) error {
	var err error
	switch {
	case i.second == nil:
	case i.lacksDataDir:
		err = errDataDirTaken
	case i.second.life.State().Leaving():
		return forward.ErrLeft
	default:
		err = i.second.joiner.CanTakeOver(ctx)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	err = fmt.Errorf("this process started beside another process and cannot take over its counters: %w; give a job or a worker RINGLIMIT_OWNER=false", err)
	i.warnOnce.Do(func() { i.second.cfg.Logger.Warn("this instance is not ready", "reason", err) }) // deploy tools show only the status
	return err
}

type instanceKey struct{}

// AsInstance returns a context with which Start starts the node of a service's instance.
func AsInstance(ctx context.Context, instance *Instance) context.Context {
	return context.WithValue(ctx, instanceKey{}, instance)
}

// instanceOf returns the argument of AsInstance, or nil.
func instanceOf(ctx context.Context) *Instance {
	instance, _ := ctx.Value(instanceKey{}).(*Instance)
	return instance
}
