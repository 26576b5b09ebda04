package grpcfront

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/access"
)

// leaveWithin is how long a stream may go on after its permissions have changed. In that time its client gets the
// answers to the calls that it has sent, and reconnects without losing a call.
const leaveWithin = 2 * time.Second

var errPermissionsChanged = front.NewProblem(http.StatusServiceUnavailable, "", "the permissions of the stream's token have changed; open a new stream")

// A permit has the permissions with which a stream was opened. It ends the stream when they change.
type permit struct {
	server    *Server
	noRefunds error                 // why the client may not refund; nil: it may
	outdated  context.Context       // ends when the permissions have changed; the stream must then send a goaway
	expired   atomic.Pointer[error] // why the stream must end; nil until leaveWithin has passed

	stopWatching context.CancelFunc
	watching     sync.WaitGroup
}

// authorizeStream returns the permit for the stream with the given context. Release it when the stream has ended.
func (s *Server) authorizeStream(ctx context.Context) (*permit, error) {
	changed := s.cfg.Access.Changed() // before Allow, so that no change is missed
	if err := s.Allow(ctx, access.Check); err != nil {
		return nil, err
	}
	outdated, markOutdated := context.WithCancel(context.Background())
	ctx, cancel := context.WithCancel(ctx)
	p := &permit{server: s, noRefunds: s.Allow(ctx, access.Refund), outdated: outdated, stopWatching: cancel}
	p.watching.Go(func() {
		if !p.awaitChange(ctx, changed) {
			return
		}
		markOutdated()
		select {
		case <-time.After(leaveWithin):
			reason := cmp.Or[error](s.Allow(ctx, access.Check), errPermissionsChanged)
			err := s.status(reason)
			p.expired.Store(&err)
			abortStream(ctx, err)
		case <-ctx.Done():
		}
	})
	return p, nil
}

// err returns why the stream may make no more calls, or nil if it may.
func (p *permit) err() error {
	if reason := p.expired.Load(); reason != nil {
		return *reason
	}
	return nil
}

func (p *permit) release() {
	p.stopWatching()
	p.watching.Wait()
}

// awaitChange waits until the permit is no longer valid. It returns false if ctx ends first. A client with a revoked token
// does not count as rejected yet, because it may come back with a new token.
func (p *permit) awaitChange(ctx context.Context, changed <-chan struct{}) bool {
	gate := p.server.cfg.Access
	for {
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
		changed = gate.Changed()
		caller := callerOf(ctx)
		couldRefund := p.noRefunds == nil
		if !gate.Permits(caller, access.Check) || gate.Permits(caller, access.Refund) != couldRefund {
			return true
		}
	}
}

// abortStream ends the stream with the given context, even if its handler is waiting to read or write. gRPC's public
// API ends a stream only when the handler returns, so abortStream uses a method of gRPC's own stream type. If an
// interceptor hides that type, abortStream does nothing, and the stream ends at its next message.
func abortStream(ctx context.Context, reason error) {
	stream, ok := grpc.ServerTransportStreamFromContext(ctx).(interface{ WriteStatus(*status.Status) error })
	if ok {
		_ = stream.WriteStatus(status.Convert(reason)) // fails only if the stream has ended
	}
}
