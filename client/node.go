package client

import (
	"context"
	"errors"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
)

const (
	firstPause = 10 * time.Millisecond // between attempts
	// successorWithin is how long calls wait for another node to answer at the address of a node that has shut down.
	successorWithin = time.Second
	// restartWithin is how long a node that has shut down may stay away without a warning.
	restartWithin = time.Minute
)

// node is a node as its client has it: a connection and a stream on it, made anew whenever
// they break.
type node struct {
	client       *Client
	calls        *batch.Batcher
	inboxes      sync.Pool               // of *batch.Inbox, empty
	session      atomic.Pointer[session] // of the latest stream; nil: there was none
	address      string
	number       atomic.Uint32 // the node's, from its last welcome; 0: it has not said
	keeper       *dataconn.Redialer
	conn         conn                   // for batches
	grpcUntil    atomic.Int64           // until when gRPC carries all messages, by the client's clock
	why          atomic.Pointer[string] // the last stream has ended, or could not be had
	refuses      atomic.Bool            // the latest attempt has failed because of the client's credentials
	outdated     atomic.Bool            // the latest attempt has failed with errOutdated
	hasConnected atomic.Bool            // it has accepted a stream at some time
	liveness     liveness

	stream     atomic.Pointer[dataconn.Stream] // the latest; nil: there was none
	thawedAt   atomic.Int64                    // the end of the latest freeze, by the client's clock
	failedFrom atomic.Int64                    // when the latest attempt that has ended began

	// Only run uses these.
	attemptAt   int64     // when the latest attempt began
	replacement *link     // for the next attempt; see watch
	successorBy time.Time // until when calls wait, although attempts fail
}

func newNode(c *Client, address string) *node {
	n := &node{client: c, address: address}
	n.liveness.now = c.now
	n.keeper = dataconn.NewRedialer("a node", firstPause, c.cfg.Logger.With("addr", address))
	n.keeper.Spread = true
	n.keeper.Expected = func() bool { return n.isRestarting() || n.beganBeforeThaw() }
	n.calls = batch.New(batch.Config{
		Now:     c.now,
		NotSent: errNotSent, Overloaded: ErrOverloaded, Overdue: errOverdue, Timeout: ErrTimeout, Lost: ErrLost,
	})
	return n
}

// isRestarting reports whether the node has shut down properly a short while ago. A refusal is never expected.
func (n *node) isRestarting() bool {
	return !n.refuses.Load() && !n.outdated.Load() && time.Since(n.successorBy) < restartWithin
}

func (n *node) is(s batch.State) bool { return n.calls.State() == s }

// rank says how well a node can be asked.
type rank int

const (
	cannotBeAsked rank = iota
	connects
	hangs // as far as is known
	answers
)

// rank looks at the state once: a node that comes up meanwhile can be asked before and after.
func (n *node) rank() rank {
	switch n.calls.State() {
	case batch.Connecting:
		return connects
	case batch.Up:
		if n.calls.Silent() {
			return hangs
		}
		return answers
	}
	return cannotBeAsked
}

func (n *node) answers() bool { return n.rank() == answers }

// run keeps the stream open until ctx ends. If a stream breaks or its node shuts down, calls go to the other nodes.
// If no other node is up, they wait for the next stream, because the address may be that of a load balancer.
func (n *node) run(ctx context.Context) {
	defer n.fail(batch.Down)
	defer func() { n.replacement.close() }()
	n.keeper.Run(ctx, n.attempt, func(atOnce bool, err error) bool {
		reason := status.Convert(err).Message()
		n.why.Store(&reason)
		code := status.Code(err)
		n.refuses.Store(code == codes.Unauthenticated || code == codes.PermissionDenied)
		n.outdated.Store(err == errOutdated)
		defer n.failedFrom.Store(n.attemptAt)
		switch {
		case time.Now().Before(n.successorBy):
			n.calls.Break(batch.Connecting)
			n.client.release()
		case atOnce:
			n.fail(batch.Connecting)
		default:
			n.fail(batch.Down)
		}
		return true
	})
}

// fail ends what is under way. What was not sent another node may be asked.
func (n *node) fail(next batch.State) {
	n.calls.Break(next)
	n.calls.GiveBack()
}

// reason is why the node cannot be asked.
func (n *node) reason() string {
	if n.is(batch.Up) {
		return "has stopped answering"
	}
	if why := n.why.Load(); why != nil {
		return *why
	}
	return "has not answered yet"
}

// attempt connects, and serves the stream until it ends. It reports whether the stream was opened, and why it ended.
func (n *node) attempt(ctx context.Context) (opened bool, err error) {
	n.attemptAt = n.liveness.now()
	l := n.replacement
	n.replacement = nil
	if l == nil {
		dials := n.dials()
		if n.why.Load() == nil { // nothing has failed yet, so a slow connection is probably only slow
			dials = 1
		}
		if l, err = n.connect(ctx, dials); err != nil {
			return false, err
		}
	}
	n.refuses.Store(false)
	n.outdated.Store(false)
	n.hasConnected.Store(true)
	n.stream.Store(l.stream)
	n.conn.set(l.cc)
	defer n.conn.leave()
	defer context.AfterFunc(ctx, l.stream.End)()
	n.number.Store(numberOf(l.stream.Header))

	stopWatching := n.watch(ctx, l)
	err = n.serve(&stream{Stream: l.stream, liveness: &n.liveness})
	n.replacement = stopWatching()
	if n.replacement != nil {
		return true, errReplaced
	}
	return true, err
}

// serve sends calls on a stream and reads their answers, until it ends.
func (n *node) serve(s *stream) error {
	session := newSession(n, s.Header)
	defer n.client.holds.lose(session)
	n.session.Store(session)
	n.liveness.heard()
	n.calls.Start(s)
	n.client.release()
	n.client.holds.wake() // some may wait for a node
	leaving := false
	err := s.receive(func(r *wire.Response, replies []batch.Reply) error {
		if len(replies) > 0 {
			n.liveness.heard()
		}
		n.client.holds.receive(session, r.Replies)
		if err := n.calls.Receive(r.Taken, replies); err != nil {
			return err
		}
		if r.Farewell && !leaving {
			leaving = true
			n.client.holds.lose(session)
			n.calls.Reconnect()
			n.client.release()
		}
		n.keeper.Heard()
		runtime.Gosched() // to the callers that are woken: they ask again before the reader goes to sleep
		return nil
	})
	if leaving {
		n.successorBy = time.Now().Add(successorWithin)
	}
	switch {
	case leaving && err == io.EOF:
		return dataconn.ErrGoaway
	case err == io.EOF:
		return io.ErrUnexpectedEOF // nobody has asked it to end
	case errors.Is(err, dataconn.ErrAlone):
		n.useGRPC(err)
	}
	return err
}
