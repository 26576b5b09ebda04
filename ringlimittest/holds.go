package ringlimittest

import (
	"context"
	"math"
	"time"

	"github.com/ringlimit/ringlimit/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// Reserve is that of a node. A settle takes effect at once, also while the Limiter fails.
func (l *Limiter) Reserve(_ context.Context, req limit.Request) (*limit.Hold, limit.Verdict, error) {
	q := question{Request: req, mode: limit.Take, reserve: true}
	if req.Resume {
		q.skip = func(w rules.Winner) bool { // its first node has charged these
			kind, _ := w.Rule.Reservation(&req)
			return kind == limit.NoHold || w.Missing != ""
		}
	}
	v, err := l.decide(&q)
	if q.hold == nil {
		return nil, v, err
	}
	return &q.hold.Hold, v, err
}

func (l *Limiter) newRegistry() *hold.Registry {
	return hold.NewRegistry(hold.Config{
		Holder:     1,
		Partitions: 1,
		Locate:     func(counter []byte) (owner.ID, int) { return idOf(counter), 0 },
		Now:        func() int64 { return l.Now().UnixNano() },
		Send:       l.settle,
	})
}

func (l *Limiter) settle(c owner.Call, _ bool) {
	defer l.holds.Acknowledge(c.Hold.Serial)
	l.mu.Lock()
	defer l.mu.Unlock()
	c.ID = idOf(c.Counter)
	l.table.DecideFrame(l.now.UnixNano(), []owner.Call{c}, make([]owner.Result, 1))
	close(l.settled)
	l.settled = make(chan struct{})
}

// nextSettle returns a channel that the next settle closes.
func (l *Limiter) nextSettle() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.settled
}

// neverSilent is the owner.Silence of a holder that cannot die.
func neverSilent(uint64) (heard int64, patience time.Duration) { return 0, math.MaxInt64 }
