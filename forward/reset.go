package forward

import "github.com/ringlimit/ringlimit/owner"

// Forget drops everything by which this node could still deny counters that their owners have reset:
// cached denials and views, remembered denials, and what on_failure has counted. Leases stay, because a
// lease never denies.
func (r *Router) Forget(ids []owner.ID) {
	now := r.cfg.Now()
	for _, id := range ids {
		r.forget(id)
		partition, _ := r.routes.Load().locate(id.Hi)
		r.decider.Reset(now, partition, id)
	}
}
