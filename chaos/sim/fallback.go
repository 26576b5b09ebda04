package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/sharers"
	"github.com/ringlimit/ringlimit/internal/copies"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// fallback is what a process keeps for on_failure: local. Package forward needs goroutines and
// timers, so the order of its steps is repeated here. The tallies, the shares and package copies are the real ones.
type fallback struct {
	members sharers.Count
	rings   copies.History
	denials map[*key]denial
	shares  *owner.Table // nil until it is needed
}

// denial is an owner's refusal, as a gateway remembers it.
type denial struct {
	rule            *limit.Rule
	received, until int64 // virtual time
}

// splitFallbacks counts what on_failure has allowed for a replicated key while links were broken.
type splitFallbacks struct{ byCopies, byShares int64 }

func (f *splitFallbacks) add(byCopies bool) {
	if byCopies {
		f.byCopies++
	} else {
		f.byShares++
	}
}

// timeOut answers a check that no owner has decided in time. A paused gateway answers when it wakes.
func (c *check) timeOut() {
	n := c.from
	n.run(func() {
		if n.boots != c.run || c.key.isBlock() { // only an owner begins a block
			return
		}
		if c.key.meter != nil && n.w.cfg.Quotas {
			c.decideQuota()
			return
		}
		if c.key.meter != nil {
			c.allowAndReport()
			return
		}
		allowed, byCopies := c.decideLocally()
		n.w.note("%d %s: on_failure for %s: %v\n", n.w.now, n.id, c.key.name, allowed)
		if allowed {
			c.key.byFallback = append(c.key.byFallback, n.w.now+start)
		}
		if allowed && c.key.slack >= 0 && len(n.w.cut)+len(n.w.filtered) > 0 {
			c.key.inSplit.add(byCopies)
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

// decideLocally reports whether on_failure: local allows a request, and whether it could do without the node's share.
func (c *check) decideLocally() (allowed, byCopies bool) {
	n, k := c.from, c.key
	call := k.call(n)
	switch {
	case c.toldCounted:
		return true, true
	case n.refuses(&call) || n.remembersDenial(k):
		return false, true
	}
	share := copies.Share(call.Rule, n.sharers())
	opinion := c.askCopies(&call)
	v := opinion.Verdict
	if opinion.Decides {
		copies.LimitShare(n.shares(), n.clock(), &call, share, v.Remaining)
	} else {
		call.Partition, call.Rule = 0, share
		if err := n.shares().Decide(n.clock(), &call, &v); err != nil {
			n.w.wrong("%s cannot count its share of %s: %v", n.id, k.name, err)
		}
	}
	if !v.Allowed {
		c.correctTallies(owner.TallyRefund)
	}
	return v.Allowed, opinion.Decides
}

// askCopies sends looks to the nodes that may have a copy. The looks take no time.
func (c *check) askCopies(call *owner.Call) (opinion copies.Opinion) {
	if c.key.slack < 0 {
		return opinion
	}
	look := copies.Look(call)
	if c.from.w.cfg.flaw == idleTallies {
		look.Step = owner.TallyPeek
	}
	for _, n := range c.copyNodes() {
		var v limit.Verdict
		if !c.from.canAsk(n) || n.table.Decide(n.clock(), &look, &v) != nil {
			continue
		}
		byTally := owner.CutTallyMark(&v)
		opinion.Add(&v, byTally)
		if v.Allowed {
			c.talliedAt = append(c.talliedAt, n)
		}
	}
	return opinion
}

// copyNodes returns the gateway and the other nodes that get a look.
func (c *check) copyNodes() []*node {
	n, r := c.from, c.from.core.Ring()
	indexes := n.fallback.rings.With(r, n.clock()).Nodes(c.key.partition, n.clock(), c.unowned || c.hinted)
	if ownerIndex := r.Owner(c.key.partition); ownerIndex >= 0 && !c.away {
		indexes = append(indexes, ownerIndex)
	}
	nodes := []*node{n}
	for _, i := range indexes {
		other := n.w.node(r.Nodes()[i])
		if !slices.Contains(nodes, other) {
			nodes = append(nodes, other)
		}
	}
	return nodes
}

func (n *node) canAsk(other *node) bool { return n == other || n.w.touch(n, other) }

// correctTallies tells the tallies that have a request what became of it.
func (c *check) correctTallies(step owner.TallyStep) {
	call := c.key.call(c.from)
	look := copies.Look(&call)
	look.Step = step
	for _, n := range c.talliedAt {
		if c.from.canAsk(n) {
			_ = n.table.Decide(n.clock(), &look, new(limit.Verdict)) // a correction cannot fail
		}
	}
}

// MarkComplete is called by the core when a replica has received a whole snapshot.
func (s *store) MarkComplete(p int) {
	if s.n.w.cfg.flaw != incompleteReplicas {
		owner.TalliesOf(s.Table).MarkComplete(p)
	}
}

// Tallied is called by the core when a holder that has stalled asks for the replica.
func (s *store) Tallied(p int) []owner.ID { return owner.TalliesOf(s.Table).Counters(p) }

// ExpectReports is called by the core while a member does not answer.
func (s *store) ExpectReports(now int64) { owner.TalliesOf(s.Table).ExpectReports(now) }

// forgetTallies is a planted fault of a node that has taken a partition over.
func (n *node) forgetTallies(p int) {
	for _, k := range n.w.of(p) {
		owner.TalliesOf(n.table).Forget(p, k.id)
	}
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
// allowed, and no more than one limit and what refills between its first and its last admission. In a split, the nodes
// that reach no copy may add their shares to what a second copy allows. These keys send no reports, so a new owner
// also allows again, once, what the other copy's tally had allowed. fallbackquota.go has the bound with reports.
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
	neverReported := min(k.inSplit.byCopies, l)
	return min(int64(count)-k.inSplit.byShares, l+refill+neverReported) + min(k.inSplit.byShares, l+refill)
}
