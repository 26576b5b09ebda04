package sim

import (
	"github.com/ringlimit/ringlimit/internal/base/sharers"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// fallback is what a process keeps for on_failure: local. Package forward needs goroutines and
// timers, so the order of its steps is repeated here. The tables and the shares are the real ones.
type fallback struct {
	members sharers.Count
	denials map[*key]denial
	shares  *owner.Table // nil until it is needed
}

// denial is an owner's refusal, as a gateway remembers it.
type denial struct {
	rule            *limit.Rule
	received, until int64 // virtual time
}

// timeOut answers a check that no owner has decided in time. A paused gateway answers when it wakes.
func (c *check) timeOut() {
	n := c.from
	n.run(func() {
		if n.boots != c.run || c.key.isBlock() { // only an owner begins a block
			return
		}
		if c.key.meter != nil {
			c.allowAndReport()
			return
		}
		allowed := n.decideAlone(c.key)
		n.w.note("%d %s: on_failure for %s: %v\n", n.w.now, n.id, c.key.name, allowed)
		if allowed {
			c.key.byFallback = append(c.key.byFallback, n.w.now+start)
		}
	})
}

// hear takes an owner's verdict, unless on_failure has answered the check already.
func (c *check) hear() {
	if c.over {
		return
	}
	c.over, c.heard = true, true
	v := &c.verdict
	denials := c.from.fallback.denials
	sent := c.deadline - patience
	if v.Allowed {
		c.key.byOwners = append(c.key.byOwners, c.decided+start)
		if sent > denials[c.key].received && v.Remaining > 0 {
			delete(denials, c.key)
		}
		c.from.w.mayRefund(c)
		return
	}
	denials[c.key] = denial{rule: c.rule, received: c.from.w.now, until: sent + int64(v.RetryAfter)}
	c.from.w.mayBlock(c)
}

// decideAlone reports whether on_failure: local allows a request. The node gives out its share of
// the limit only if nothing that it can see says that the limit is used up.
func (n *node) decideAlone(k *key) bool {
	call := k.call(n)
	if n.refuses(&call) || n.remembersDenial(k) || n.standbyRefuses(&call) {
		return false
	}
	call.Partition, call.Rule = 0, call.Rule.Share(n.sharers())
	var v limit.Verdict
	if err := n.shares().Decide(n.clock(), &call, &v); err != nil {
		n.w.wrong("%s cannot count its share of %s: %v", n.id, k.name, err)
	}
	return v.Allowed
}

func (n *node) shares() *owner.Table {
	if n.fallback.shares == nil {
		n.fallback.shares = owner.NewTable(owner.Config{Partitions: 1, Now: n.clock, NoCopies: true})
		n.fallback.shares.SetPhase(0, owner.Holding)
	}
	return n.fallback.shares
}

// saveShares and restoreShares do what package disk does with its fallback file.
func (n *node) saveShares() {
	if n.older || n.unmarked || n.diskFull {
		return
	}
	entries, _, _ := n.shares().Export(0, n.clock(), 0, len(n.w.keys))
	n.savedShares = page{at: n.clock(), entries: entries}
}

func (n *node) restoreShares() {
	if n.older || n.unmarked {
		return
	}
	now := n.clock()
	for _, e := range n.savedShares.entries {
		if !e.Age(min(n.savedShares.at, now), now) {
			continue
		}
		if err := n.shares().Import(0, now, []owner.Entry{e}); err != nil {
			n.w.wrong("%s cannot restore a share: %v", n.id, err)
		}
	}
	n.savedShares = page{}
}

// refuses reports whether the node has a counter or a replica that refuses the call.
func (n *node) refuses(call *owner.Call) bool {
	return n.table.Refuses(n.clock(), call, new(limit.Verdict))
}

func (n *node) remembersDenial(k *key) bool {
	d := n.fallback.denials[k]
	return d.rule == k.rule(n) && n.w.now < d.until
}

// standbyRefuses looks at the replica on the standby, if the node can reach it. The look takes no time.
func (n *node) standbyRefuses(call *owner.Call) bool {
	r := n.core.Ring()
	i := r.Standby(call.Partition)
	if i < 0 {
		return false
	}
	standby := n.w.node(r.Nodes()[i])
	return n.w.touch(n, standby) && standby.refuses(call)
}

// sharers is the number of nodes among which this node divides a limit.
func (n *node) sharers() int {
	members := 0
	for _, s := range n.sightings {
		if !s.dead {
			members++
		}
	}
	return max(1, members, n.fallback.members.At(n.clock()), len(n.core.Ring().Nodes()))
}

// fallbackAllowance is how much on_failure may add to the excess of a key: no more than it has
// allowed, and no more than one limit and what refills between its first and its last admission.
func (o *oracle) fallbackAllowance(k *key) int64 {
	count := len(k.byFallback)
	if count == 0 {
		return 0
	}
	first, last := k.byFallback[0], k.byFallback[count-1]
	l, window := o.limit(k), int64(k.old.Window)
	refill := l * (last - first) / window
	if k.old.Algorithm == limit.FixedWindow { // it refills at once
		refill = l * ((last+skewed)/window - (first-skewed)/window)
	}
	return min(int64(count), l+refill)
}
