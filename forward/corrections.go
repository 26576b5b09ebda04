package forward

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/copies"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// A round whose looks or calls are unanswered is checked at this interval, for as long as a report would wait.
	correctEvery = 10 * time.Millisecond
	correctFor   = 30 * time.Second
	// A pass over the backlog ends when it has found this many rounds unfinished, and the next pass continues from
	// there. A node with thousands of late checks would otherwise spend its time polling them.
	mostUnfinished = 32

	// mostWaitingLooks bounds the looks of those rounds, and mostTalliedHolds the holds that are remembered.
	mostWaitingLooks = 16 << 10
	mostTalliedHolds = 64 << 10
)

// corrections tells tallies what became of the requests that they allowed. For example, the owner may have answered
// after all, or another limit may have denied the request. Nobody waits for a correction, and a lost one is not repeated.
type corrections struct {
	router *Router

	mu           sync.Mutex
	recent       []*looks // rounds that have ended since the last pass
	backlog      []*looks // rounds that a pass has found unfinished
	waitingLooks int      // of both lists; a timer runs while there are any
	holds        map[holdKey]talliedHold
	hasHolds     atomic.Bool
}

type holdKey struct{ holder, serial uint64 }

// A talliedHold is a running hold whose estimate is in some tallies.
type talliedHold struct {
	look    owner.Call
	began   int64
	probes  []probe // a slow node may still add the estimate
	inShare bool    // no complete copy answered, so the hold is in this node's share too
}

// conclude takes over the looks of a round that has ended. What is known already is sent at once, so that it arrives
// before the client's next request.
func (cs *corrections) conclude(l *looks) {
	if cs.correctAll(l) {
		return
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.waitingLooks >= mostWaitingLooks {
		return
	}
	if cs.waitingLooks == 0 {
		time.AfterFunc(correctEvery, cs.retry)
	}
	cs.recent = append(cs.recent, l)
	cs.waitingLooks += l.weight()
}

func (l *looks) weight() int { return 1 + len(l.sent) }

func (cs *corrections) retry() {
	cs.mu.Lock()
	recent, backlog := cs.recent, cs.backlog
	cs.recent = nil
	cs.mu.Unlock()

	var unfinished []*looks
	finished := 0
	poll := func(l *looks) {
		if cs.router.ending.begun.Load() || cs.correctAll(l) {
			finished += l.weight()
		} else {
			unfinished = append(unfinished, l)
		}
	}
	for len(backlog) > 0 && len(unfinished) < mostUnfinished {
		poll(backlog[0])
		backlog[0] = nil
		backlog = backlog[1:]
	}
	for _, l := range recent {
		poll(l)
	}

	cs.mu.Lock()
	defer cs.mu.Unlock()
	backlog = append(backlog, unfinished...)
	cs.backlog = backlog
	cs.waitingLooks -= finished
	if cs.waitingLooks > 0 {
		time.AfterFunc(correctEvery, cs.retry)
	}
}

// correctAll sends the corrections of a round that are known by now, and reports whether none is left.
func (cs *corrections) correctAll(l *looks) (done bool) {
	for _, answer := range l.inbox.Take(nil) {
		l.sent[answer.Index].take(&answer.Verdict, answer.Err)
	}
	now := cs.router.cfg.Now()
	for k, q := range l.inquiries {
		if q == nil || now-q.began > int64(correctFor) || cs.correct(now, q) {
			delete(l.inquiries, k)
		}
	}
	return len(l.inquiries) == 0
}

func (cs *corrections) correct(now int64, q *inquiry) (done bool) {
	if !q.mayBeTallied() && len(q.corrected) == 0 {
		return true
	}
	step, known := q.correction()
	if !known || step == owner.TallyPeek {
		return known
	}
	look := q.look
	look.Step = step
	look.Age = time.Duration(now - q.began)
	tell := func(to copyNode) {
		if !slices.Contains(q.corrected, to.node) {
			q.corrected = append(q.corrected, to.node)
			cs.send(now, look, to.peer)
		}
	}
	q.probes = slices.DeleteFunc(q.probes, func(p *probe) bool {
		tallied, known := p.tallied()
		if tallied {
			tell(p.copyNode)
		}
		return known
	})
	heir, hasHeir := cs.heir(now, look.Partition)
	// An owner that has answered a look had pulled the tallies before, so it has not inherited this request.
	if hasHeir && len(q.probes) == 0 && len(q.corrected) > 0 && !slices.Contains(q.answerers, heir.node) {
		tell(heir)
	}
	return len(q.probes) == 0
}

// heir returns the owner of a partition if it may have just taken over, because it has then inherited the tallies.
func (cs *corrections) heir(now int64, partition int) (_ copyNode, ok bool) {
	t := cs.router.routes.Load()
	ringIsNew := now-t.changed < int64(copies.TakeoverTime)
	if len(t.peers) == 0 || !ringIsNew && !t.redirects.recent(partition, now) {
		return copyNode{}, false
	}
	i := t.ring.Owner(partition)
	return t.copyNode(i), i == t.self || t.peers[i] != nil
}

func (cs *corrections) send(now int64, look owner.Call, peers ...Peer) {
	cfg := &cs.router.cfg
	for _, peer := range peers {
		switch {
		case peer != nil:
			peer.Ask([]owner.Call{look}, true, now+int64(cfg.Deadline), batch.NewInbox(), 0)
		case cfg.Copies != nil:
			_ = cfg.Copies.Decide(now, &look, new(limit.Verdict)) // a correction cannot fail
		}
	}
}

// refund takes a cost out of the tallies that may have it, because its report was canceled.
func (cs *corrections) refund(now int64, c *owner.Call) {
	if !hasCopies(c.Rule) {
		return
	}
	t := cs.router.routes.Load()
	peers := []Peer{nil}
	for _, i := range t.history.Nodes(c.Partition, now, true) {
		if t.peers[i] != nil {
			peers = append(peers, t.peers[i])
		}
	}
	look := copies.Look(c)
	look.Step = owner.TallyRefund
	look.Age = c.Age
	cs.send(now, look, peers...)
}

// rememberHold records which tallies have the estimate of a hold that on_failure has allowed.
func (cs *corrections) rememberHold(ref limit.HoldRef, q *inquiry) {
	hold := talliedHold{look: q.look, began: q.began, inShare: !q.decided}
	for _, p := range q.probes {
		tallied, known := p.tallied()
		if tallied || !known {
			hold.probes = append(hold.probes, *p)
		}
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if len(hold.probes) == 0 || len(cs.holds) >= mostTalliedHolds {
		return
	}
	if cs.holds == nil {
		cs.holds = map[holdKey]talliedHold{}
		cs.hasHolds.Store(true)
	}
	cs.holds[holdKey{ref.Holder, ref.Serial}] = hold
}

// settle replaces the estimate of a hold in the tallies by its true cost. It reports whether only tallies had the hold.
func (cs *corrections) settle(now int64, c *owner.Call) (onlyTallied bool) {
	if !cs.hasHolds.Load() {
		return false
	}
	hold, found := cs.takeHold(holdKey{c.Hold.Holder, c.Hold.Serial})
	if !found {
		return false
	}
	look := hold.look
	switch {
	case c.Cost == look.Cost:
		look.Step = owner.TallyConfirm
	case c.Cost > look.Cost:
		look.Step = owner.TallySpend
		look.Cost = c.Cost - look.Cost
	default:
		look.Step = owner.TallyRefund
		look.Cost -= c.Cost
		look.Age = time.Duration(now - hold.began)
	}
	for _, p := range hold.probes {
		if tallied, _ := p.tallied(); tallied {
			cs.send(now, look, p.peer)
		}
	}
	return !hold.inShare
}

func (cs *corrections) takeHold(key holdKey) (hold talliedHold, found bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	hold, found = cs.holds[key]
	delete(cs.holds, key)
	if len(cs.holds) == 0 {
		cs.holds = nil
		cs.hasHolds.Store(false)
	}
	return hold, found
}
