package forward

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// carriedFor is how long counters that this node brought from another cluster may deny checks. The
// owners merge them much sooner. Until it ends, a refund at the owner may go unnoticed.
const carriedFor = 5 * time.Second

// Carried tells the router that Config.Known has counters from another cluster, which their owners
// still lack. For a few seconds it denies what those counters deny, without asking the owner.
func (r *Router) Carried() { r.carriedUntil.Store(r.cfg.Now() + int64(carriedFor)) }

// SetMoving tells the router whether this node is moving its counters to another cluster. The counters
// cannot deny anything on the way, so calls wait instead of going to an owner that counts from zero.
func (r *Router) SetMoving(moving bool) { r.moving.Store(moving) }

// hasCarried reports whether counters from another cluster may still deny checks.
func (r *Router) hasCarried(now int64) bool { return now < r.carriedUntil.Load() }

// deniedByCarried answers a Take into v if a counter from another cluster denies it. Check hasCarried first.
func (r *Router) deniedByCarried(now int64, c *owner.Call, v *limit.Verdict) bool {
	if c.Hold.Kind == algorithm.Resumed {
		return false
	}
	var denial limit.Verdict
	if !r.cfg.Known.Refuses(now, c, &denial) {
		return false
	}
	*v = denial
	v.Source, v.Rule = limit.SourceDenyCache, c.Rule.Public()
	return true
}

// denyCarried finishes a call that was under way while this node moved to another cluster, if a
// counter that the node brought along denies it.
func (r *dispatch) denyCarried(k int) bool {
	if !r.deniedSinceMove(k) {
		return false
	}
	r.results[k].Err = nil
	r.settleAll(k, k+1)
	return true
}

// overruleByCarried turns an owner's admission into a denial if this node moved while the call was
// away, and a counter that the node brought along denies the call. That owner was counting from zero.
func (r *dispatch) overruleByCarried(k int) {
	movedAt := r.router.carriedUntil.Load() - int64(carriedFor)
	admitted := r.results[k].Err == nil && r.results[k].Verdict.Allowed
	if r.began <= movedAt && admitted && r.calls[k].Hold.Kind == algorithm.NoHold {
		r.deniedSinceMove(k)
	}
}

// deniedSinceMove writes a denial to the call's result if a counter from another cluster denies the call.
// It skips the calls of a request with several limits, because those are charged or refused together.
func (r *dispatch) deniedSinceMove(k int) bool {
	if !r.router.hasCarried(r.now) || r.joined || r.states[k].here || r.calls[k].Mode != algorithm.Take {
		return false
	}
	moved := r.calls[k] // it may still have the ID that its counter had before the move
	r.router.ownerOf(r.router.routes.Load(), &moved)
	return r.router.deniedByCarried(r.now, &moved, &r.results[k].Verdict)
}
