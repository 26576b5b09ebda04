package forward

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// carriedFor is how long counters that this node brought from another cluster may deny checks. The
// owners merge them much sooner. Until it ends, a refund at the owner may go unnoticed.
const carriedFor = 5 * time.Second

// Carried tells the router that Config.Known has counters from another cluster, which their owners
// still lack. For a few seconds it denies what those counters deny, without asking the owner.
func (r *Router) Carried() { r.carriedUntil.Store(r.cfg.Now() + int64(carriedFor)) }

// deniedByCarried answers a Take into v if a counter from another cluster denies it.
func (r *Router) deniedByCarried(now int64, c *owner.Call, v *limit.Verdict) bool {
	if now >= r.carriedUntil.Load() || c.Hold.Kind == limit.Resumed {
		return false
	}
	var denial limit.Verdict
	if !r.cfg.Known.Refuses(now, c, &denial) {
		return false
	}
	*v = denial
	v.Source, v.Rule = limit.SourceDenyCache, c.Rule
	return true
}

// denyCarried finishes a call that was under way while this node moved to another cluster, if a
// counter that the node brought along denies it. It skips the calls of a request with several limits,
// because those are charged or refused together.
func (r *round) denyCarried(k int) bool {
	c := &r.calls[k]
	if r.joined || r.states[k].here || c.Mode != limit.Take {
		return false
	}
	if !r.router.deniedByCarried(r.now, c, &r.results[k].Verdict) {
		return false
	}
	r.results[k].Err = nil
	r.settleAll(k, k+1)
	return true
}
