package ringlimittest

import (
	"context"
	"math"
	"time"

	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Reserve holds units until the Hold is settled, as ringlimit.Node.Reserve does. Settling takes effect
// immediately, even after a call to [Limiter.Fail].
func (l *Limiter) Reserve(ctx context.Context, req limit.Request) (*limit.Hold, limit.Verdict, error) {
	return l.engine.Reserve(ctx, req)
}

func (l *Limiter) newRegistry() *hold.Registry {
	return hold.NewRegistry(hold.Config{
		Requester:  1,
		Partitions: 1,
		Locate:     l.table.Locate,
		Now:        func() int64 { return l.Now().UnixNano() },
		Send:       l.settle,
	})
}

func (l *Limiter) settle(c owner.Call, _ bool) {
	defer l.holds.Acknowledge(c.Hold.Serial)
	l.mu.Lock()
	defer l.mu.Unlock()
	c.ID, c.Partition = l.table.Locate(c.Counter)
	l.table.DecideFrame(l.now.UnixNano(), []owner.Call{c}, make([]owner.Result, 1))
	l.announceFreed()
}

// announceFreed wakes the callers that wait for a slot. It requires the lock.
func (l *Limiter) announceFreed() {
	close(l.freed)
	l.freed = make(chan struct{})
}

// nextFreed returns a channel that is closed when a slot may have become free.
func (l *Limiter) nextFreed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.freed
}

// neverSilent is the owner.Silence of a holder that cannot die.
func neverSilent(uint64) (heard int64, patience time.Duration) { return 0, math.MaxInt64 }
