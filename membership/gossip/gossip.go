package gossip

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

// ErrClosed means that Close or Leave was called before.
var ErrClosed = errors.New("gossip: closed")

// channelMutex is a mutex that may be held while memberlist waits for the network. It is a
// channel, because in a synctest bubble time does not pass while a goroutine waits for a
// sync.Mutex.
type channelMutex chan struct{}

func (m channelMutex) lock()   { m <- struct{}{} }
func (m channelMutex) unlock() { <-m }

// Gossip is this node's membership in the cluster. Start makes one.
type Gossip struct {
	cfg           Config
	keys          *keys
	joinAddresses []joinAddress
	listed        int // how many of joinAddresses come from Config.Join; the rest is remembered
	lookups       *lookups
	addr          netip.AddrPort
	bindAddr      netip.Addr // the address to listen on; unspecified: all
	list          *memberlist.Memberlist
	gate          *gate
	outdated      *outdatedNodes
	roster        *roster
	search        *search
	delegate      *delegate
	mailbox       *membership.Mailbox
	announced     chan struct{} // signals that we have announced something; see repeatAnnouncements
	joinCalled    atomic.Bool   // Join was called, so rejoin tries the join addresses too
	joining       atomic.Int32  // how many calls of Join are running
	joined        chan struct{} // signals that a Join has ended; see rejoin
	hasHome       atomic.Bool   // the node listens on its home port; see claimHome

	// ops guards memberlist's UpdateNode, Leave and Shutdown: UpdateNode races with itself, and
	// Leave after Shutdown panics.
	ops    channelMutex
	left   atomic.Bool // set under ops; read it without, because ops is held while memberlist sends an announcement
	unsent bool        // the latest state may not have been sent; guarded by ops

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	mu     sync.Mutex
	closed bool
	work   sync.WaitGroup
}

// Start opens the listeners. The node is alone until Join, or until another node joins it. The
// error names the invalid field or address.
func Start(cfg Config) (*Gossip, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	joinAddresses, err := parseJoin(cfg.Join)
	if err != nil {
		return nil, fmt.Errorf("gossip: join: %w", err)
	}
	listed := len(joinAddresses)
	joinAddresses = append(joinAddresses, cfg.remembered()...)
	mc, err := cfg.memberlistConfig()
	if err != nil {
		return nil, err
	}
	keys, err := newKeys(cfg.Key, cfg.Accept)
	if err != nil {
		return nil, fmt.Errorf("gossip: key: %w", err)
	}
	mc.Keyring = keys.ring
	r, refused := newRoster(cfg.Self), &refusals{log: cfg.Logger}
	r.remembered = newRemembered(&cfg)
	d := &delegate{roster: r, refusals: refused, outdated: newOutdatedNodes(&cfg, r), sleeper: newSleeper(mc), keptOut: cfg.KeptOut, log: cfg.Logger}
	mc.Delegate, mc.Events, mc.Alive, mc.Merge = d, d, d, d
	list, gate, err := create(mc, d, cfg.Patience)
	if err != nil {
		return nil, err
	}
	self := list.LocalNode()
	ip, _ := netip.AddrFromSlice(self.Addr)
	g := &Gossip{
		cfg: cfg, keys: keys, joinAddresses: joinAddresses, addr: netip.AddrPortFrom(ip.Unmap(), self.Port),
		list: list, roster: r, search: newSearch(refused, cfg.Elastic), delegate: d, mailbox: membership.NewMailbox(), ops: make(channelMutex, 1),
		announced: make(chan struct{}, 1), joined: make(chan struct{}, 1), listed: listed, lookups: newLookups(),
		gate: gate, outdated: d.outdated,
	}
	g.bindAddr, _ = netip.ParseAddr(mc.BindAddr)
	r.setAddr(g.Addr())
	g.ctx, g.cancel = context.WithCancel(context.Background())
	first := r.view()
	g.mailbox.Put(first)
	g.spawn(func() { g.publishViews(first) })
	g.spawn(g.rejoin)
	g.spawn(g.repeatAnnouncements)
	if _, ok := homeOf(cfg.Self, g.addr); ok {
		g.spawn(g.claimHome)
	}
	return g, nil
}

// Views delivers the members, including this node, each time that they have changed. Bursts of
// changes give one view, and the latest view replaces an unread one. The first view is there at
// once. The channel is never closed.
func (g *Gossip) Views() <-chan membership.View { return g.mailbox.Views() }

// Self returns Config.Self.
func (g *Gossip) Self() membership.Member { return g.cfg.Self }

// Addr returns the ip:port at which others reach this node. It is empty with [NoNetwork].
func (g *Gossip) Addr() string {
	if g.addr.Port() == 0 {
		return ""
	}
	return g.addr.String()
}

// Announce announces this node's state. seq orders announcements: one with a lower sequence
// than the last is too late, and is dropped. Announce waits up to a second until the
// announcement is sent; if that takes longer, it still spreads.
func (g *Gossip) Announce(s membership.State, seq uint64) error {
	if s < membership.Joining || s > membership.Draining {
		return fmt.Errorf("gossip: state %d is invalid", s)
	}
	return g.update(func() { g.spread(s, seq) })
}

// update runs f while it holds ops, unless we have left.
func (g *Gossip) update(f func()) error {
	done := make(chan error, 1)
	if !g.spawn(func() {
		g.ops.lock()
		defer g.ops.unlock()
		if g.left.Load() {
			done <- ErrClosed
			return
		}
		f()
		done <- nil
	}) {
		return ErrClosed
	}
	return <-done
}

// spread announces a state, and waits until it is sent. The caller holds ops. memberlist's
// error is only logged, because the wait may time out although the announcement was sent.
func (g *Gossip) spread(s membership.State, seq uint64) {
	if g.roster.announce(s, seq) {
		timing.Signal(g.announced)
		err := g.list.UpdateNode(spreadTimeout)
		g.unsent = err != nil
		if err != nil {
			g.cfg.Logger.Debug("this node's new state has not reached all members yet", "state", s.String(), "sequence", seq, "error", err)
		}
	}
}

// Update announces the fields Rules, List, Secrets, Seed and JoinName as change sets them. Other fields stay as they
// are. It does not wait until the announcement is sent, so that it never delays Announce. change
// must not wait for another Update.
func (g *Gossip) Update(change func(*membership.Member)) error {
	return g.update(func() {
		if g.roster.update(change) {
			timing.Signal(g.announced)
			_ = g.list.UpdateNode(time.Nanosecond) // the error only means that it has not been sent yet
		}
	})
}

// repeatAnnouncements announces everything a second time, a moment later. memberlist v0.7.0 can
// lose a broadcast that replaces the only one in its queue: the queue then starts numbering
// again, and drops one of two broadcasts with the same number and length. Without the
// repetition, others would only learn of it at the next push/pull.
func (g *Gossip) repeatAnnouncements() {
	for {
		select {
		case <-g.announced:
		case <-g.ctx.Done():
			return
		}
		select {
		case <-time.After(repeatAfter):
		case <-g.ctx.Done():
			return
		}
		g.ops.lock()
		if !g.left.Load() {
			_ = g.list.UpdateNode(time.Nanosecond) // the error only means that it has not been sent yet
		}
		g.ops.unlock()
	}
}

// Leave announces that this node is draining, so that others do not take it for lost, and then
// that it has left. Call Close afterwards. A second call does nothing.
func (g *Gossip) Leave(ctx context.Context) error {
	done := make(chan error, 1)
	if !g.spawn(func() { done <- g.leave() }) {
		return ErrClosed
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("gossip: leave: %w", ctx.Err())
	}
}

func (g *Gossip) leave() error {
	g.ops.lock()
	defer g.ops.unlock()
	if g.left.Load() {
		return nil
	}
	g.left.Store(true)
	g.spread(membership.Draining, g.roster.announcement().Seq) // draining wins over any other state with the same sequence
	if g.unsent {
		// memberlist may have lost the announcement, and repeatAnnouncements no longer repeats it.
		_ = g.list.UpdateNode(spreadTimeout) // the node has to leave in any case
	}
	if err := g.list.Leave(spreadTimeout); err != nil {
		return fmt.Errorf("gossip: leave: %w", err)
	}
	return nil
}

// Drained reports whether this run of a member has announced that it is draining. Use it to tell whether a member
// that is missing from a view left or was lost. The previous view cannot tell, because one view may combine the
// announcement and the departure.
func (g *Gossip) Drained(m membership.Member) bool { return g.roster.hasDrained(nodeName(m)) }

// Close stops everything and waits for it. If Leave was not called, the others only notice by
// probing. Close may be called again, and concurrently with all other methods.
func (g *Gossip) Close() error {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.cancel()
	g.work.Wait() // including a Leave, which would panic after Shutdown
	g.ops.lock()
	defer g.ops.unlock()
	return g.list.Shutdown()
}

// spawn runs f in a goroutine that Close waits for. After Close it returns false.
func (g *Gossip) spawn(f func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return false
	}
	g.work.Go(f)
	return true
}
