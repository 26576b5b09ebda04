package driver

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
	"github.com/ringlimit/ringlimit/ring"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// latency is how long a message takes.
const latency = time.Millisecond

// mesh is drivers that reach each other, in one bubble.
type mesh struct {
	t     *testing.T
	clock *laptopClock

	mu     sync.Mutex
	nodes  map[membership.NodeID]*node
	silent map[membership.NodeID]bool // nothing comes from there, and nothing gets there
	closed map[membership.NodeID]bool // nothing gets there
}

// A laptopClock can jump ahead of the timers, as after a sleep of the machine.
type laptopClock struct {
	awake *algorithm.Clock
	slept atomic.Int64
}

func (c *laptopClock) Now() int64 { return c.awake.Now() + c.slept.Load() }

// node is a driver and what is around it.
type node struct {
	*Driver
	table  *owner.Table
	self   membership.Member
	seen   *events
	cancel func()
	filter atomic.Pointer[messageFilter]
}

// A messageFilter gets each message that a node sends, and may call send to let the message go.
type messageFilter func(msg transfer.Message, send func())

func (n *node) filterMessages(filter messageFilter) { n.filter.Store(&filter) }

type events struct {
	mu               sync.Mutex
	in, out, stopped int
	longest          time.Duration // that a partition took to come
}

func (e *events) Acquired(took time.Duration) {
	e.count(&e.in)
	e.mu.Lock()
	e.longest = max(e.longest, took)
	e.mu.Unlock()
}

func (e *events) GaveAway() { e.count(&e.out) }
func (e *events) Fenced()   { e.count(&e.stopped) }

func (e *events) count(n *int) {
	e.mu.Lock()
	*n++
	e.mu.Unlock()
}

func newMesh(t *testing.T) *mesh {
	return &mesh{t: t, clock: &laptopClock{awake: algorithm.NewClock()}, nodes: map[membership.NodeID]*node{}, silent: map[membership.NodeID]bool{}, closed: map[membership.NodeID]bool{}}
}

// add starts a node that knows nobody yet. A later one has a later boot.
func (m *mesh) add(id membership.NodeID) *node {
	m.mu.Lock()
	n := &node{
		self: membership.Member{ID: id, Boot: membership.BootID(len(m.nodes) + 1), Seq: 1, State: membership.Joining, Owner: true},
		seen: &events{},
	}
	m.nodes[id] = n
	m.mu.Unlock()
	n.table = owner.NewTable(owner.Config{Partitions: ring.Defaults().Partitions, Now: m.clock.Now})
	n.filterMessages(func(_ transfer.Message, send func()) { send() })
	n.Driver = New(Config{
		Self:  n.self,
		Table: n.table,
		Ring:  ring.Defaults(),
		Now:   m.clock.Now,
		Send: func(to membership.NodeID, msg transfer.Message) {
			boot := n.self.Boot
			deliver := func() {
				if other := m.reach(id, to); other != nil {
					other.Receive(id, boot, msg)
				}
			}
			filter := *n.filter.Load()
			filter(msg, func() { time.AfterFunc(latency, deliver) })
		},
		Dial: func(membership.NodeID) {},
		Announce: func(state membership.State, seq uint64) {
			time.AfterFunc(latency, func() { m.announce(id, state, seq) })
		},
		Publish:  func(*ring.Ring) {},
		Observer: n.seen,
		Logger:   slog.New(slog.DiscardHandler),
	})
	done := make(chan struct{})
	ctx, cancel := contextWithCancel(m.t)
	go func() {
		defer close(done)
		n.Run(ctx)
	}()
	n.cancel = func() {
		cancel()
		<-done
	}
	return n
}

// answers is an owner.Late.
type answers struct{ got chan owner.Result }

func (a answers) Answer(_ uint64, _ int, r owner.Result) { a.got <- r }

// wait is a caller who waits for the answer to a call of the node's own, until the deadline
// or the end of ctx.
func (n *node) wait(ctx context.Context, deadline int64, c *owner.Call, v *limit.Verdict) error {
	now := n.cfg.Now()
	inbox, err := n.Decide(now, c, v)
	if err == owner.ErrNotHolder {
		results := make([]owner.Result, 1)
		inbox = batch.NewInbox()
		n.DecideFrame(now, deadline, []owner.Call{*c}, results, owner.Inbox{Inbox: inbox}, 0)
		if *v, err = results[0].Verdict, results[0].Err; err == owner.ErrLater {
			err = nil
		} else {
			inbox = nil
		}
	}
	if inbox == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(deadline-now))
	defer cancel()
	select {
	case <-inbox.Rung():
		a := inbox.Take(nil)[0]
		*v = a.Verdict
		return a.Err
	case <-ctx.Done():
		n.Cancel(c.Partition, owner.Inbox{Inbox: inbox})
		return ctx.Err()
	}
}

func (m *mesh) reach(from, to membership.NodeID) *node {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.silent[from] || m.silent[to] || m.closed[to] {
		return nil
	}
	return m.nodes[to]
}

func (m *mesh) mute(id membership.NodeID, mute bool) {
	m.mu.Lock()
	m.silent[id] = mute
	m.mu.Unlock()
}

func (m *mesh) closePort(id membership.NodeID, closed bool) {
	m.mu.Lock()
	m.closed[id] = closed
	m.mu.Unlock()
}

// announce is gossip that reaches everybody at once.
func (m *mesh) announce(id membership.NodeID, state membership.State, seq uint64) {
	m.mu.Lock()
	if n := m.nodes[id]; n != nil {
		n.self.State, n.self.Seq = state, seq
	}
	m.mu.Unlock()
	m.gossip()
}

func (n *node) Serving() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.serving()
}

// gossip shows the members to all of them.
func (m *mesh) gossip() {
	m.mu.Lock()
	var members []membership.Member
	var all []*node
	for _, n := range m.nodes {
		members = append(members, n.self)
		all = append(all, n)
	}
	m.mu.Unlock()
	for _, n := range all {
		n.Members(membership.NewView(members))
	}
}

// join adds a node, and returns when it serves.
func (m *mesh) join(id membership.NodeID) *node {
	n := m.add(id)
	m.gossip()
	if len(m.nodes) > 1 {
		if err := n.found(m.t.Context()); err != nil {
			m.t.Fatal(err)
		}
	}
	if err := n.Serve(m.t.Context()); err != nil {
		m.t.Fatal(err)
	}
	time.Sleep(10 * latency)
	return n
}

func (m *mesh) stop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, n := range m.nodes {
		n.cancel()
	}
	m.nodes = map[membership.NodeID]*node{}
}

// found waits until another node serves that owns partitions.
func (n *node) found(ctx context.Context) error { return n.begin(ctx, n.core.Found) }
