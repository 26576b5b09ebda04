package peerrpc

import (
	"context"
	"crypto/rand"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/forward/peerrpc/transferrpc"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// conn is the connection to one run of one node, and its streams: one of checks, and those of
// transfer messages. They are made anew whenever they break.
type conn struct {
	cfg      *PoolConfig
	peer     membership.Member
	calls    *batch.Batcher
	redialer *dataconn.Redialer

	greeted  atomic.Bool                     // the node has accepted a stream, and speaks a version that this node works with
	client   atomic.Pointer[grpc.ClientConn] // of the latest attempt, for calls beside the streams
	refusals atomic.Int32                    // how many attempts in a row were refused

	streamID string // of the latest stream of checks; see resolveLost

	transfer *transferrpc.Sender

	stands chan struct{} // closed when checks can be sent for the first time
	stood  sync.Once

	turn    *turn         // for the first attempt
	tried   chan struct{} // closed when the first attempt has succeeded or failed
	endTurn func()        // closes tried, and lets the pool connect to the next peer

	cancel context.CancelFunc
	wg     sync.WaitGroup
	ran    chan struct{} // closed when run has ended
}

// connect starts to connect, and to keep the connection. The caller owns the
// conn and has to close it.
func connect(peer membership.Member, cfg *PoolConfig, turn *turn) *conn {
	log := cfg.Logger.With("peer", string(peer.ID), "addr", peer.Peer)
	c := &conn{
		cfg: cfg, peer: peer, turn: turn,
		calls:    batch.New(batchConfig(cfg.Now)),
		transfer: transferrpc.NewSender(log),
		redialer: dataconn.NewRedialer("a peer", firstPause, log),
		stands:   make(chan struct{}),
		tried:    make(chan struct{}),
		ran:      make(chan struct{}),
	}
	c.endTurn = sync.OnceFunc(func() {
		turn.end()
		close(c.tried)
	})
	c.redialer.Spread = true
	c.redialer.Expected = func() bool { return cfg.HasLeft(peer) }
	ctx, cancel := context.WithCancel(context.Background())
	c.cancel = cancel
	c.wg.Go(func() { defer close(c.ran); c.run(ctx) })
	return c
}

// send queues a transfer message. While the connection waits for its turn, heartbeats would only
// pile up. Any message that checks may depend on ends that wait.
func (c *conn) send(msg transfer.Message) {
	waiting := !c.turn.hasBegun()
	switch msg.(type) {
	case *transfer.Heartbeat:
		if waiting {
			return
		}
	case *transfer.Offer, *transfer.Members, *transfer.Links:
	default:
		if waiting {
			c.turn.skipQueue()
		}
	}
	c.transfer.Send(msg)
}

// close fails all checks under way, drops the transfer messages and waits for every goroutine.
func (c *conn) close() {
	c.cancel()
	c.wg.Wait()
}

// retire closes the connection when the last call has its answer: the node may be running, and
// only have another name by now. Nothing new is asked. After a while, or when ctx ends, the
// connection is closed all the same.
func (c *conn) retire(ctx context.Context) {
	if c.calls.Retire() {
		cut := context.AfterFunc(ctx, c.cancel)
		defer cut()
		patience := time.AfterFunc(goawayTime, c.cancel)
		defer patience.Stop()
		<-c.ran
	}
	c.close()
}

// leadsTo says whether c is the connection to m: to this run of the node, at this address.
func (c *conn) leadsTo(m membership.Member) bool {
	return c.peer.ID == m.ID && c.peer.Boot == m.Boot && c.peer.Peer == m.Peer
}

// run keeps the streams open. While one that stood is made anew, checks wait for it; after a
// goaway or a failed attempt they fail at once, and transfer messages are dropped, until an
// attempt succeeds.
func (c *conn) run(ctx context.Context) {
	c.turn.wait(ctx)
	defer c.fail(ctx, batch.Down)
	c.redialer.Run(ctx, c.attempt, func(atOnce bool, err error) (again bool) {
		c.countRefusals(err)
		switch {
		case c.calls.Retired():
			return false
		case c.hasExited(err):
			c.refusals.Store(goneAfterRefusals) // nobody is left to ask for receipts
			c.cfg.Exited(c.peer.ID, c.peer.Boot)
			return false
		case atOnce:
			c.fail(ctx, batch.Connecting)
			return true
		case isRefused(err):
			c.cfg.Refused(c.peer.ID) // first: a caller whose check fails now may look for another node
		}
		c.fail(ctx, batch.Down)
		if !isRefused(err) && err != dataconn.ErrGoaway {
			c.cfg.Redials.Wait(ctx) // a refusal costs little, and is how the core knows that the process is still gone
		}
		return true
	})
}

// hasExited reports whether the error of an attempt shows that the peer's process has exited in order. A server sends a
// goaway only when it stops for good.
func (c *conn) hasExited(err error) bool {
	if c.cfg.Exited == nil {
		return false
	}
	return err == dataconn.ErrGoaway || isRefused(err) && c.cfg.HasLeft(c.peer)
}

// fail ends what is under way.
func (c *conn) fail(ctx context.Context, next batch.State) {
	lost := c.calls.Break(next)
	c.resolveLost(ctx, lost)
	if next == batch.Down {
		c.transfer.Discard()
	}
}

// attempt connects, opens the streams and serves them to their end. It says
// whether they stood, and why they ended.
func (c *conn) attempt(ctx context.Context) (stood bool, err error) {
	defer c.endTurn()
	d := dialer{dial: c.cfg.dialInTime}
	var options []grpc.DialOption
	if c.turn.of.large.Load() {
		options = dataconn.SlowPingOptions(slowPingTimeout, c.cfg.TLS)
	}
	cc, err := c.cfg.client(c.peer, handshakeTimeout, d.connect, options...)
	if err != nil {
		return false, err
	}
	defer func() { _ = cc.Close() }() // fails only when called twice
	c.client.Store(cc)
	ctx, cancel := context.WithCancel(hello(ctx, c.cfg, c.peer))
	defer cancel()
	s, err := c.open(ctx, cc)
	if err != nil {
		return false, d.reason(err)
	}
	defer s.End()
	c.cfg.Redials.Answered()
	staying, leave := context.WithCancel(ctx)
	var sending sync.WaitGroup
	sending.Go(func() { c.transfer.Run(ctx, staying, cc) })
	err = c.serve(s)
	leave()
	if err != dataconn.ErrGoaway {
		cancel()
	}
	sending.Wait() // after a goaway: until the peer has what was sent to it
	return true, err
}

// open opens the stream of checks, with a data connection if it can be had.
func (c *conn) open(ctx context.Context, cc *grpc.ClientConn) (*dataconn.Stream, error) {
	c.streamID = rand.Text()
	ctx = metadata.AppendToOutgoingContext(ctx, streamKey, c.streamID)
	defer c.failChecksIfSlow(ctx)()
	cfg := dataconn.Config{
		Method: peerpb.Peer_Checks_FullMethodName, Timeout: connectTimeout, HandshakeTimeout: handshakeTimeout, Bounds: dataBounds(maxReply),
		TLS: c.cfg.TLS,
		Dial: func(ctx context.Context, _ grpc.ClientStream) (net.Conn, error) {
			return c.cfg.dialInTime(ctx, c.peer.Peer)
		},
	}
	s, err := cfg.Open(ctx, cc)
	if err != nil {
		return nil, err
	}
	if err := checkVersion(s.Header); err != nil {
		s.End()
		return nil, err
	}
	c.greeted.Store(true)
	if s.Without != nil {
		c.redialer.Log.Info("sending checks to a peer over gRPC, which uses more CPU", "error", s.Without)
	}
	return s, nil
}

// failChecksIfSlow keeps checks from waiting for a handshake that has taken connectTimeout. The
// handshake goes on. Call stop when it is over.
func (c *conn) failChecksIfSlow(ctx context.Context) (stop func()) {
	failed := make(chan struct{})
	slow := time.AfterFunc(connectTimeout, func() {
		defer close(failed)
		c.fail(ctx, batch.Down)
	})
	return func() {
		if !slow.Stop() {
			<-failed
		}
	}
}

// serve sends checks on a stream until it ends. After a frame with answers for several callers it yields to
// them: they ask again before the reader goes to sleep. With the owner in the same
// process, the one thread then does what would else take two that wake each other.
func (c *conn) serve(opened *dataconn.Stream) error {
	s := newStream(opened)
	s.waker = c.cfg.Waker
	c.useShortcut(opened)
	defer c.transfer.UseShortcut(nil)
	s.onGoaway = func() { c.transfer.UseShortcut(nil) }
	if dataconn.PosterOf(opened) != nil { // only then is it certain that the stream has a real socket
		stopAlarm := c.calls.UseAlarm()
		defer stopAlarm()
	}
	c.calls.Start(s)
	c.endTurn()
	c.stood.Do(func() { close(c.stands) })
	return s.serve(c.calls, func() {
		c.redialer.Heard()
		if batch.HaveSeveralCallers(s.replies) {
			runtime.Gosched()
		}
	})
}
