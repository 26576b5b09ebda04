package hold

import (
	"context"
	"errors"
	"time"
)

// ErrLost means that no owner accepted the cost of a hold before the registry gave up.
var ErrLost = errors.New("no owner accepted the cost of the hold")

// hurryFor is how long after a call of Confirm a Settle is repeated at the shortest interval.
const hurryFor = time.Second

// Keep marks the hold as belonging to a caller in another process. SettleAll skips such a hold, and its
// Settles are repeated until they are acknowledged, even if they have nothing to charge.
func (h *Hold) Keep() { h.kept.Store(true) }

// Confirm waits until the hold is settled and the owners of all its counters have acknowledged that. An
// owner acknowledges a cost once it is as durable as the rule asks. The hold must have been marked by Keep.
// The error is ErrLost or the context's error.
func (h *Hold) Confirm(ctx context.Context) error {
	for i := range h.parts {
		if err := h.registry.confirm(ctx, &h.parts[i]); err != nil {
			return err
		}
	}
	return nil
}

func (r *Registry) confirm(ctx context.Context, p *part) error {
	for {
		if removed := r.watch(p); removed != nil {
			select {
			case <-removed:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		// A part that is over never changes again, so it can be read without the lock.
		if p.lost {
			return ErrLost
		}
		if p.successor == nil {
			return nil
		}
		p = p.successor
	}
}

// watch returns a channel that is closed when the part is over, or nil if it is over already.
func (r *Registry) watch(p *part) <-chan struct{} {
	now := r.cfg.Now()
	s := r.shard(p.serial)
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.state == over {
		return nil
	}
	if p.watched == nil {
		p.watched = &watch{removed: make(chan struct{})}
	}
	p.watched.at = now
	p.due = min(p.due, now+int64(firstRepeat))
	return p.watched.removed
}

// watch is the state of the callers that wait for a part.
type watch struct {
	removed chan struct{} // closed when the part is over
	at      int64         // when the latest caller began to wait
}

// pause returns the time until the part's Settle is sent again.
func (p *part) pause(now int64) time.Duration {
	if p.watched != nil && now-p.watched.at < int64(hurryFor) {
		return firstRepeat
	}
	return repeatEvery
}
