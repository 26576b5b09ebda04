package borrow

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/simkit"
)

const (
	start = int64(1000 * time.Hour)
	tick  = time.Second
	step  = 50 * time.Millisecond
)

var (
	reliable = simkit.Reliable(step)
	lossy    = simkit.Link{Copies: []int{0, 1, 1, 1, 2}, Delays: []time.Duration{step, step, step, 2 * tick, 30 * tick}}
)

// modelLender is the simplest lender that follows the protocol. It lends as much as it is asked for.
type modelLender struct {
	loans   map[uint64]*modelLoan
	charged int64
}

type modelLoan struct {
	number              uint64
	spent, right, until int64
}

func newModelLender() *modelLender { return &modelLender{loans: map[uint64]*modelLoan{}} }

// lent charges the loans that have run out in full, and returns how much the others have left.
func (m *modelLender) lent(now int64) (units int64) {
	for id, l := range m.loans {
		if now < l.until {
			units += l.right - l.spent
			continue
		}
		m.charged += l.right - l.spent
		delete(m.loans, id)
	}
	return units
}

func (m *modelLender) lend(now int64, r Request) *Reply {
	m.lent(now)
	if m.loans[r.Lease] == nil && r.Right == 0 {
		m.loans[r.Lease] = new(modelLoan)
	}
	l := m.loans[r.Lease]
	if l == nil || r.Number <= l.number || r.Spent < l.spent || r.Right > l.right {
		return &Reply{Unknown: true}
	}
	m.charged += r.Spent - l.spent
	*l = modelLoan{r.Number, r.Spent, max(r.Right, r.Spent+r.Want), now + int64(algorithm.LeaseTicks*tick)}
	if l.right == l.spent {
		delete(m.loans, r.Lease)
	}
	return &Reply{Right: l.right, Free: 1000}
}

// A network carries requests to lenders, and their replies back.
type network struct {
	simkit.Queue
	*rand.Rand
	link simkit.Link
}

func newNetwork(seed uint64, link simkit.Link) *network {
	n := &network{Rand: rand.New(rand.NewPCG(seed, 0)), link: link}
	n.Now = start
	return n
}

// ask calls answer with each reply that arrives, and with nil at the deadline.
func (n *network) ask(lender *modelLender, r Request, answer func(*Reply)) {
	n.After(tick, func() { answer(nil) })
	n.link.Send(&n.Queue, n.Rand, func() {
		reply := lender.lend(n.Now, r)
		n.link.Send(&n.Queue, n.Rand, func() { answer(reply) })
	})
}

// checkCovered fails unless the lenders still set aside all that is left, and have charged or set aside all that
// was spent.
func checkCovered(t *testing.T, now, spent, left int64, lenders ...*modelLender) {
	t.Helper()
	var lent, charged int64
	for _, lender := range lenders {
		lent += lender.lent(now)
		charged += lender.charged
	}
	if left > lent || spent+left > charged+lent {
		t.Fatalf("the borrower has spent %d and has %d left; the lenders have charged %d and lent %d", spent, left, charged, lent)
	}
}

func TestLawALeaseIsCoveredByItsLender(t *testing.T) {
	var total int64
	for seed := range uint64(200) {
		n, lender := newNetwork(seed, lossy), newModelLender()
		var l Lease
		var spent int64
		for range 1000 {
			n.Advance(step)
			switch op := n.IntN(200); {
			case op < 100:
				units := n.Int64N(min(l.Left(n.Now), 3) + 1)
				l.Spend(n.Now, units)
				spent += units
			case op < 110:
				if l.Return(n.Now-n.Int64N(int64(tick)), 1) {
					spent--
				}
			case op < 130: // also while an earlier request is under way
				r := l.Request(n.Now, n.Int64N(100), simkit.Pick[int64](n.Rand, 0, 10, 100), tick)
				n.ask(lender, r, func(reply *Reply) { l.Answer(&r, reply) })
			case op == 130: // the borrower is paused
				n.Advance(time.Duration(n.Int64N(int64(25 * tick))))
			}
			checkCovered(t, n.Now, spent, l.Left(n.Now), lender)
		}
		total += spent
	}
	if total < 10_000 {
		t.Errorf("only %d units were spent", total)
	}
}

// leaseOf returns a lease that was asked for at the start, and has so many units.
func leaseOf(units int64) *Lease {
	l := new(Lease)
	r := l.Request(start, 0, units, tick)
	l.Answer(&r, &Reply{Right: units})
	return l
}

func TestALeaseEndsBeforeAFastLenderEndsIt(t *testing.T) {
	l := leaseOf(10)
	end := start + int64(algorithm.LeaseTicks*tick*999/1000)
	if l.Left(end-1) != 10 || l.Over(end-1) || l.Left(end) != 0 || !l.Over(end) {
		t.Errorf("%d units are left just before the end, and %d at the end", l.Left(end-1), l.Left(end))
	}
}

func TestRequestsCountFromTheBeginningOfTheLease(t *testing.T) {
	l := leaseOf(10)
	l.Spend(start, 3)
	lost := l.Request(start, 5, 5, tick)
	if lost.Spent != 3 || lost.Right != 8 || l.Left(start) != 5 || !l.Asking() {
		t.Errorf("after giving back 2 units, %d are left and the request is %+v", l.Left(start), lost)
	}
	l.Answer(&lost, nil)
	l.Spend(start, 1)
	last := l.Request(start, 0, 0, tick)
	if last.Lease != lost.Lease || last.Number <= lost.Number || last.Spent != 4 || last.Right != 4 {
		t.Errorf("%+v follows %+v", last, lost)
	}
	l.Answer(&last, &Reply{Right: 4})
	if !l.Over(start) {
		t.Error("the lease goes on")
	}
	if next := l.Request(start, 0, 5, tick); next.Lease == last.Lease || next.Spent != 0 || next.Right != 0 {
		t.Errorf("the next lease begins with %+v", next)
	}
}

func TestOnlyUnreportedUnitsAreReturned(t *testing.T) {
	l := leaseOf(10)
	l.Spend(start+1, 2)
	l.Request(start+2, 10, 10, tick)
	l.Spend(start+3, 2)
	if l.Return(start+1, 2) || l.Return(start+3, 3) {
		t.Error("reported units were returned")
	}
	if !l.Return(start+3, 2) || l.Left(start+3) != 8 {
		t.Errorf("%d units are left, want 8", l.Left(start+3))
	}
}

func TestAnExpiredLeaseNeedsANewRequest(t *testing.T) {
	l := leaseOf(10)
	before := l.Request(start, 10, 10, tick)
	l.Expire()
	if l.Answer(&before, &Reply{Right: 10}) || l.Left(start) != 0 {
		t.Error("the reply to an earlier request has renewed the lease")
	}
	after := l.Request(start, 10, 10, tick)
	if !l.Answer(&after, &Reply{Right: 10}) || l.Left(start) != 10 {
		t.Error("the lease was not renewed")
	}
}
