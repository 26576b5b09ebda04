package peerrpc

import (
	"context"
	"crypto/tls"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/overload/recovery"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// PoolConfig is what a Pool needs. All fields but Dial, Patience, Redials, HasLeft, Exited and Waker are required.
type PoolConfig struct {
	Self  membership.NodeID
	Boot  membership.BootID
	Token func() string                                            // shown to every peer; from the cluster's secret
	Now   func() int64                                             // Unix nanoseconds, the clock that deadlines are given in
	Dial  func(ctx context.Context, addr string) (net.Conn, error) // nil: TCP
	// TLS is for every connection to a peer. Only tests leave it nil.
	TLS *tls.Config
	// Patience returns how much longer to wait for a peer because this node is short of CPU.
	Patience func() time.Duration
	// Redials limits the attempts to connect to a peer that has not answered the previous attempt.
	Redials recovery.Calls
	// Refused is called each time that a peer's machine refuses a connection, since no
	// process listens there, and not when a peer just does not answer. It is called from
	// goroutines of the pool, and may call all methods of the Pool but Close.
	Refused func(membership.NodeID)
	// HasLeft reports whether gossip has shown a member draining, and has then dropped it.
	HasLeft func(membership.Member) bool
	// Exited is called like Refused, but only once, when a peer's process exits in order. The pool then stops dialing that
	// process. If Exited is nil, the pool keeps dialing.
	Exited func(membership.NodeID, membership.BootID)
	// Waker gets the wake-ups of other nodes, in place of the Waker of each [owner.Claim].
	Waker  owner.Waker
	Logger *slog.Logger

	cork *dataconn.Cork // set by NewPool
}

// Pool connects this node to the others. It is told who is in the cluster, and finds a node
// by its id. It never waits for a connection.
type Pool struct {
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // probes, and connections that are being closed

	turns     turns
	addresses addresses
	expiring  sync.WaitGroup // dropDeparted

	mu       sync.Mutex
	cfg      *PoolConfig // never changed, but replaced by Rename: connections keep theirs
	conns    map[membership.NodeID]*conn
	replaced []*conn // the router may still use them, until retain closes them
	renewed  []*conn // the same, until the router gets the ring of the next SetMembers
	probed   map[membership.NodeID]struct{}
	closed   bool
}

// client connects to a peer by dial when it is first used.
func (c *PoolConfig) client(to membership.Member, timeout time.Duration, dial func(context.Context, string) (net.Conn, error), more ...grpc.DialOption) (*grpc.ClientConn, error) {
	options := append(dataconn.DialOptions(timeout, c.TLS, grpc.MaxCallRecvMsgSize(maxReply)), grpc.WithContextDialer(dial), grpc.WithReadBufferSize(readBuffer))
	options = append(options, more...)
	// passthrough: dial resolves names, each time anew.
	return grpc.NewClient("passthrough:///"+to.Peer, options...)
}

// NewPool makes a pool without connections. Close it.
func NewPool(cfg PoolConfig) *Pool {
	if cfg.Dial == nil {
		cfg.Dial = dialTCP
	}
	if cfg.Patience == nil {
		cfg.Patience = func() time.Duration { return 0 }
	}
	if cfg.HasLeft == nil {
		cfg.HasLeft = func(membership.Member) bool { return false }
	}
	cfg.cork = new(dataconn.Cork)
	p := &Pool{cfg: &cfg, conns: map[membership.NodeID]*conn{}, probed: map[membership.NodeID]struct{}{}}
	p.turns.patience = cfg.Patience
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.expiring.Go(p.dropDeparted)
	return p
}

// expireEvery is how often the pool looks for members that have been gone for longer than askable.
const expireEvery = 5 * time.Second

// dropDeparted closes the connections to departed members, until Close. They would otherwise be
// dialed until the membership changes again, at addresses that may belong to other programs by then.
func (p *Pool) dropDeparted() {
	for {
		select {
		case <-timing.NextMultiple(expireEvery):
			for _, m := range p.addresses.expire(time.Now()) {
				p.drop(m)
			}
		case <-p.ctx.Done():
			return
		}
	}
}

// drop closes the connection to a departed member, unless the member has come back.
func (p *Pool) drop(m membership.Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, back := p.addresses.find(m.ID)
	c := p.conns[m.ID]
	if back || c == nil {
		return
	}
	delete(p.conns, m.ID)
	p.wg.Go(func() { c.retire(p.ctx) })
}

// SetMembers tells the pool who is in the cluster, and at which addresses. A member that is
// missing can be reached for another minute.
func (p *Pool) SetMembers(members []membership.Member) {
	p.addresses.update(members, time.Now())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.replaceRenewed()
}

// replaceRenewed has the next retain close what Renew has found others for. p.mu is held.
func (p *Pool) replaceRenewed() {
	p.replaced = append(p.replaced, p.renewed...)
	p.renewed = nil
}

// Prune closes the connections to nodes that can no longer be reached. It is called after
// SetMembers, once the router has the ring of those members.
func (p *Pool) Prune() { p.retain(p.addresses.members()) }

// Peer returns the node of this id, to ask it for verdicts. It returns nil if the pool does
// not know the address: others may have told this node of a member of which gossip has not
// told it yet.
func (p *Pool) Peer(id membership.NodeID) forward.Peer {
	if m, ok := p.addresses.find(id); ok {
		return p.peer(m)
	}
	return nil
}

// Send sends a transfer message to a node, and never blocks. The message is lost when the
// pool does not know the address, when too many messages wait for that node, when the
// connection is down, and when it breaks before the message is through. Messages of one kind
// arrive in order, Acquire and AcquireReply counting as one kind and all others as another.
func (p *Pool) Send(to membership.NodeID, msg transfer.Message) {
	if m, ok := p.addresses.find(to); ok {
		p.send(m, msg)
	}
}

// Cork returns the cork for the messages that are passed to Send.
func (p *Pool) Cork() forward.Cork {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cfg.cork
}

// Probe finds out in the background whether a node's process refuses connections, and calls
// PoolConfig.Refused if it does.
func (p *Pool) Probe(id membership.NodeID) {
	if m, ok := p.addresses.find(id); ok {
		p.probe(m)
	}
}

// peer is the same for the same run of a node at the same address. For another one the old
// connection stays open until retain, since the router may still use it, and the node may
// still answer. Connecting goes on in the background; to ask again for a peer that was out
// of reach cuts the pause between attempts short.
func (p *Pool) peer(m membership.Member) forward.Peer {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return closed{}
	}
	if c := p.conns[m.ID]; c != nil && c.leadsTo(m) {
		c.redialer.Hurry()
	}
	return p.to(m)
}

func (p *Pool) send(m membership.Member, msg transfer.Message) {
	p.mu.Lock()
	if c := p.conns[m.ID]; p.closed || c != nil && m.Boot < c.peer.Boot {
		p.mu.Unlock() // that run is over
		return
	}
	c := p.to(m)
	p.mu.Unlock()
	c.send(msg)
}

// to is the connection to a member. p.mu is held.
func (p *Pool) to(m membership.Member) *conn {
	c := p.conns[m.ID]
	if c != nil && c.leadsTo(m) {
		return c
	}
	if c != nil {
		p.replaced = append(p.replaced, c)
	}
	c = connect(m, p.cfg, p.newTurn())
	p.conns[m.ID] = c
	return c
}

// Rename introduces this node to its peers by another name from now on, on new
// connections. The old ones stay open until Prune.
func (p *Pool) Rename(self membership.NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	cfg := *p.cfg
	cfg.Self = self
	p.cfg = &cfg
	p.replaced = slices.AppendSeq(p.replaced, maps.Values(p.conns))
	clear(p.conns)
}

// renewTime is how long a new connection may take to replace an old connection.
const renewTime = 5 * time.Second

// Renew replaces the connections to all peers, by what Token and TLS say now, and returns when the new
// ones stand. If a new connection takes too long, the old connection stays. The old ones stay open until
// the next SetMembers and Prune: the router may have got them just now.
func (p *Pool) Renew(ctx context.Context) {
	p.mu.Lock()
	conns, cfg := maps.Clone(p.conns), p.cfg
	p.mu.Unlock()
	var renewing sync.WaitGroup
	for _, c := range conns {
		renewing.Go(func() { p.renew(ctx, c, cfg) })
	}
	renewing.Wait()
}

func (p *Pool) renew(ctx context.Context, old *conn, cfg *PoolConfig) {
	c := connect(old.peer, cfg, p.newTurn())
	c.turn.wait(ctx)
	ctx, cancel := context.WithTimeout(ctx, renewTime+cfg.Patience())
	defer cancel()
	select {
	case <-c.stands:
	case <-ctx.Done():
	}
	if !p.swap(ctx, old, c) {
		c.close()
	}
}

// swap puts c in the place of old, unless that has another one by now, or ctx has ended.
func (p *Pool) swap(ctx context.Context, old, c *conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() != nil || p.closed || p.conns[old.peer.ID] != old {
		return false
	}
	p.conns[old.peer.ID] = c
	p.renewed = append(p.renewed, old)
	return true
}

// retain closes the connections to all nodes but these members. For two seconds at most it
// lets them answer what they were asked. It does not wait for that.
func (p *Pool) retain(members []membership.Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	gone := p.replaced
	p.replaced = nil
	stays := make(map[*conn]bool, len(members))
	for _, m := range members {
		if c := p.conns[m.ID]; c != nil && c.leadsTo(m) {
			stays[c] = true
		}
	}
	for id, c := range p.conns {
		if !stays[c] {
			gone = append(gone, c)
			delete(p.conns, id)
		}
	}
	for _, c := range gone {
		p.wg.Go(func() { c.retire(p.ctx) }) // it may wait for Refused, and that for the caller
	}
}

// Close closes all connections and waits for every goroutine of the pool.
func (p *Pool) Close() error {
	p.mu.Lock()
	p.closed = true
	p.replaceRenewed()
	p.mu.Unlock()
	p.cancel()
	p.expiring.Wait()
	p.retain(nil)
	p.wg.Wait()
	return nil
}

// closed is a peer of a pool that is closed.
type closed struct{}

func (closed) Ask(calls []owner.Call, _ bool, _ int64, to *batch.Inbox, first int) {
	for i := range calls {
		to.Put(first+i, &batch.Answer{Err: forward.ErrAbsent})
	}
	to.Ring()
}
