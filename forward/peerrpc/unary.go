package peerrpc

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/membership"
)

// A unaryCall makes one call on a connection. Its context has the handshake.
type unaryCall func(context.Context, *grpc.ClientConn) error

// shared calls ask with the pool's connection to a member, which saves a TLS handshake. If that
// connection is down, it uses once, so that the error says what is wrong now.
func (p *Pool) shared(ctx context.Context, m membership.Member, ask unaryCall) error {
	p.mu.Lock()
	c := p.conns[m.ID]
	p.mu.Unlock()
	if c == nil || !c.leadsTo(m) {
		return p.once(ctx, m, ask)
	}
	c.turn.skipQueue()
	select {
	case <-c.tried:
	case <-time.After(c.cfg.timeout()):
		return status.Error(codes.Unavailable, "the handshake has not finished yet")
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	}
	if c.calls.State() != batch.Up {
		return p.once(ctx, m, ask)
	}
	return ask(hello(ctx, c.cfg, m), c.client.Load())
}

// once calls ask with a connection of its own to a member, and with a context that has the
// handshake.
func (p *Pool) once(ctx context.Context, m membership.Member, ask unaryCall) error {
	p.mu.Lock()
	cfg, c := p.cfg, p.conns[m.ID]
	over := p.closed || c != nil && m.Boot < c.peer.Boot // the pool's time, or that run's
	p.mu.Unlock()
	if over {
		return forward.ErrAbsent
	}
	dial := dialer{dial: cfg.dialInTime}
	cc, err := cfg.client(m, cfg.timeout(), dial.connect)
	if err != nil {
		return err
	}
	defer func() { _ = cc.Close() }() // fails only when called twice
	err = ask(hello(ctx, cfg, m), cc)
	if isRefused(dial.reason(err)) {
		return status.Error(codes.Unavailable, "connection refused")
	}
	return err
}
