package peerrpc

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

const (
	// connectsAtOnce is how many new peers a node connects to at the same time. When a whole fleet
	// starts, the handshakes would otherwise delay heartbeats and gossip for seconds.
	connectsAtOnce = 1
	// turnTime is the longest turn on a node that has CPU time to spare. The attempt goes on, but
	// a silent or distant peer does not hold up the others.
	turnTime = 50 * time.Millisecond
	// fewMembers is the size of the largest cluster whose nodes connect without waiting for turns.
	fewMembers = 8
)

// turns limits the concurrent first attempts to connect to peers. Later attempts need no turn,
// because they are how a node notices at once that a peer has crashed.
type turns struct {
	patience func() time.Duration
	large    atomic.Bool // the cluster had more than fewMembers at the latest new connection

	mu      sync.Mutex
	running int
	waiting []*turn
}

// A turn is the permission for one attempt.
type turn struct {
	of    *turns
	begun chan struct{} // closed when the attempt may begin
	limit *time.Timer   // set while the turn runs; guarded by of.mu
}

// add returns a new turn, which the caller must end.
func (ts *turns) add() *turn {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t := &turn{of: ts, begun: make(chan struct{})}
	ts.waiting = append(ts.waiting, t)
	ts.fill()
	return t
}

// fill begins turns while there is room. It picks them at random, or all nodes would connect to
// the same peer at the same time. The caller holds ts.mu.
func (ts *turns) fill() {
	for ts.running < connectsAtOnce && len(ts.waiting) > 0 {
		ts.begin(rand.N(len(ts.waiting)))
	}
}

// begin begins a waiting turn. The caller holds ts.mu.
func (ts *turns) begin(i int) {
	t := ts.waiting[i]
	ts.waiting = slices.Delete(ts.waiting, i, i+1)
	ts.running++
	t.limit = time.AfterFunc(turnTime+ts.patience(), t.end)
	close(t.begun)
}

// hasBegun reports whether the wait is over.
func (t *turn) hasBegun() bool {
	select {
	case <-t.begun:
		return true
	default:
		return false
	}
}

// wait returns when the turn begins or ctx ends.
func (t *turn) wait(ctx context.Context) {
	select {
	case <-t.begun:
	case <-ctx.Done():
	}
}

// skipQueue begins the turn now, if it is still waiting.
func (t *turn) skipQueue() {
	t.of.mu.Lock()
	defer t.of.mu.Unlock()
	if i := slices.Index(t.of.waiting, t); i >= 0 {
		t.of.begin(i)
	}
}

// hurry skips the queue for a check. A starved node could not connect before the check's deadline
// anyway. t may be nil.
func (t *turn) hurry() {
	if t != nil && t.of.patience() == 0 {
		t.skipQueue()
	}
}

// end makes room for the next turn. It may be called again, and before the turn has begun.
func (t *turn) end() {
	t.skipQueue()
	t.of.mu.Lock()
	defer t.of.mu.Unlock()
	if t.limit == nil {
		return
	}
	t.limit.Stop()
	t.limit = nil
	// A starved node rests between attempts, so that the CPU has time for heartbeats and gossip.
	time.AfterFunc(t.of.patience()/4, t.of.release)
}

func (ts *turns) release() {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.running--
	ts.fill()
}

// newTurn returns the turn for a new connection.
func (p *Pool) newTurn() *turn {
	t := p.turns.add()
	large := p.addresses.present() > fewMembers
	p.turns.large.Store(large)
	if !large {
		t.skipQueue()
	}
	return t
}

// Open starts to connect to these members, and returns when every attempt has begun or ctx ends.
// In a large cluster that takes a while, because the attempts take turns.
func (p *Pool) Open(ctx context.Context, members []membership.Member) {
	var pending []*turn
	for _, i := range rand.Perm(len(members)) {
		if c := p.connTo(members[i]); c != nil {
			pending = append(pending, c.turn)
		}
	}
	for _, t := range pending {
		t.wait(ctx)
	}
}

// connTo returns the connection to a member, and starts to connect if there is none. It returns nil
// unless SetMembers has named this run of the member, at this address.
func (p *Pool) connTo(m membership.Member) *conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	known, ok := p.addresses.find(m.ID)
	if p.closed || !ok || known.Boot != m.Boot || known.Peer != m.Peer {
		return nil
	}
	return p.to(known)
}
