package peerrpc

import (
	"context"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/ringlimit/ringlimit/forward"
)

const (
	// oldMaxStreams is how many concurrent calls a node without level.ManyCalls accepts on one connection.
	oldMaxStreams = 32
	// maxLanes bounds the connections to such a node.
	maxLanes = 64
)

// overflow opens more connections to a peer without level.ManyCalls when its calls do not fit on one connection.
// Otherwise, a few settles that wait for a hung owner would hold up all other calls to that peer.
type overflow struct {
	grpc.ClientConnInterface // the main connection, which carries all streaming calls
	connect                  func() (*grpc.ClientConn, error)

	mu    sync.Mutex
	lanes []*lane // the main connection comes first; nil after close
}

// A lane is one connection of an overflow.
type lane struct {
	conn *grpc.ClientConn
	free int // negative if calls are waiting
}

func newOverflow(c *conn, main *grpc.ClientConn) *overflow {
	retry := backoff.DefaultConfig
	retry.MaxDelay = retry.BaseDelay
	reconnect := grpc.WithConnectParams(grpc.ConnectParams{Backoff: retry, MinConnectTimeout: handshakeTimeout})
	return &overflow{
		ClientConnInterface: main,
		connect: func() (*grpc.ClientConn, error) {
			return c.cfg.client(c.peer, handshakeTimeout, c.cfg.dialInTime, reconnect)
		},
		lanes: []*lane{{conn: main, free: oldMaxStreams / 2}}, // the other half is for streams and Pool.shared
	}
}

// Invoke makes a unary call on a connection that has room for it.
func (o *overflow) Invoke(ctx context.Context, method string, in, out any, options ...grpc.CallOption) error {
	l, err := o.enter()
	if err != nil {
		return err
	}
	defer o.leave(l)
	return l.conn.Invoke(ctx, method, in, out, options...)
}

// enter returns the first lane with room, or else a new lane. After maxLanes, calls wait in the last lane.
func (o *overflow) enter() (*lane, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lanes == nil {
		return nil, forward.ErrAbsent
	}
	i := slices.IndexFunc(o.lanes, func(l *lane) bool { return l.free > 0 })
	if i < 0 && len(o.lanes) < maxLanes {
		cc, err := o.connect() // it does not wait for the network
		if err != nil {
			return nil, err
		}
		o.lanes = append(o.lanes, &lane{conn: cc, free: oldMaxStreams})
	}
	if i < 0 {
		i = len(o.lanes) - 1
	}
	o.lanes[i].free--
	return o.lanes[i], nil
}

func (o *overflow) leave(l *lane) {
	o.mu.Lock()
	defer o.mu.Unlock()
	l.free++
}

// close closes the additional connections. It may be called only once.
func (o *overflow) close() {
	o.mu.Lock()
	additional := o.lanes[1:]
	o.lanes = nil
	o.mu.Unlock()
	for _, l := range additional {
		_ = l.conn.Close() // fails only when called twice
	}
}
