package server

import (
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
)

// A dismissal sends the clients of a withdrawn node to the other nodes, which are known to answer better. A node that is
// unready for another reason keeps its clients, because all nodes may be in that position.
type dismissal struct {
	reason atomic.Pointer[error] // nil unless the node has withdrawn

	// closes is how many HTTP connections may be closed until the next update. A withdrawal can last for hours, and a
	// client that knows only this node must not need a new connection for each request.
	closes atomic.Int32
}

// closesPerUpdate is enough to close 50 connections per second.
const closesPerUpdate = 10

// update is called at each update of the health, with the error of [NodeProxy.Withdrawn].
func (d *dismissal) update(withdrawn error, streams *grpcfront.Server) {
	if withdrawn == nil {
		d.reason.Store(nil)
		d.closes.Store(0)
		return
	}
	d.reason.Store(&withdrawn)
	d.closes.Store(closesPerUpdate)
	streams.DismissStreams()
}

// cause returns why the node sends its clients away, or nil if it does not.
func (d *dismissal) cause() error {
	if reason := d.reason.Load(); reason != nil {
		return *reason
	}
	return nil
}

// closesConnection reports whether the current HTTP response must be the last of its connection.
func (d *dismissal) closesConnection() bool { return d.closes.Load() > 0 && d.closes.Add(-1) >= 0 }
