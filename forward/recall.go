package forward

import (
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Recall answers a Take or a Peek into v if this node knows that the owner denies it. It charges nothing,
// and sends no message. The caller fills in the call's Charge.
//
// It uses this node's own counters and the deny cache. With stale, it also uses replicas and older
// denials, which may have missed a refund. That suits only a call that would be refused in any case.
func (r *Router) Recall(c *owner.Call, stale bool, v *limit.Verdict) bool {
	now, t := r.cfg.Now(), r.routes.Load()
	to := r.ownerOf(t, c)
	own := to != none && to == t.self
	// A counter alone does not show what is held, or what can be borrowed from other regions.
	counted := c.Rule.Algorithm != limit.Concurrency && c.Rule.Scope != limit.ScopeGlobal
	switch {
	case own && counted && r.cfg.Known.Refuses(now, c, v):
		v.Source = limit.SourceOwner
	case !own && usesDenyCache(c) && r.denied.find(now, c, v),
		!own && stale && counted && r.cfg.Known.Refuses(now, c, v),
		stale && r.decider.RemembersDenial(now, c, v):
		v.Source = limit.SourceDenyCache
	default:
		return false
	}
	v.Rule = c.Rule.Public()
	return true
}
