package sim

import "slices"

// With Config.Quotas, the meters have small limits and on_failure: local. Clients use them up, and they never refill.

// QuotaResult says how on_failure: local treated the clients of a run with Config.Quotas.
type QuotaResult struct {
	ByCopies     int     // requests that it allowed without a share
	WrongDenials int     // of clients that had quota
	Extra        float64 // the most that any client got beyond its limit, in percent
}

// quotaOf returns the limit of the i-th meter. The limits differ, so that some run out during any outage.
func quotaOf(i int) int64 { return 20 + 10*int64(i) }

// gatewayOf returns the node that a meter's client asks. Every second client stays with one node while that node runs.
func (o *metering) gatewayOf(m *meter, random *node) *node {
	i := slices.Index(o.meters, m)
	usual := o.w.nodes[i/2%len(o.w.nodes)]
	if i%2 == 0 || !usual.running() {
		return random
	}
	return usual
}

// noteHomes records which nodes have each meter's copies. Call it just before a fault.
func (o *metering) noteHomes() {
	for _, m := range o.meters {
		holder := o.w.holder(m.partition)
		m.homes = []*node{holder, o.w.node(holder.core.Partition(m.partition).Standby)}
	}
}

// judgeDenial checks that a client with quota is denied only by a node that can reach neither copy.
func (o *metering) judgeDenial(c *check) {
	m, n := c.key.meter, c.from
	used := m.mayBeUsed()
	if used >= m.old.Limit {
		return
	}
	o.quotas.WrongDenials++
	// After a split, a node asks a member only once it has seen that member return.
	withinReach := func(home *node) bool { return home == n || n.canAsk(home) && n.core.Ring().Index(home.id) >= 0 }
	if slices.ContainsFunc(m.homes, withinReach) {
		o.w.wrong("%s: on_failure wrongly denies %s at %d of %d, although a copy is within reach", n.id, m.name, used, m.old.Limit)
	}
}

// mayBeUsed returns how much of a meter may count as used. A check counts twice while on_failure has allowed it, and its
// node has not learned that the owner counted it too.
func (m *meter) mayBeUsed() (used int64) {
	for _, c := range m.checks {
		if c.verdict.Allowed {
			used++
		}
		if c.byFallback && !c.knownCounted {
			used++
		}
	}
	return used
}

// judgeQuota checks the bound for any split or stall: the second copy may allow the limit once more, and each node
// without a copy may allow its share.
func (o *metering) judgeQuota(m *meter) {
	extra := -m.old.Limit
	for _, c := range m.checks {
		if c.staysInDoubt() && c.sentTo.dark { // nobody counts it, so its units are allowed again
			continue
		}
		if c.byFallback || c.heard && c.verdict.Allowed {
			extra++
		}
	}
	bound := m.old.Limit + m.sharesWithoutCopy(o.w.cfg.Nodes)
	if extra > bound {
		o.w.wrong("%s: %d more than its limit of %d; the bound for on_failure is %d", m.name, extra, m.old.Limit, bound)
	}
	o.quotas.Extra = max(o.quotas.Extra, 100*float64(extra)/float64(m.old.Limit))
}

func (m *meter) sharesWithoutCopy(nodes int) int64 {
	return int64(nodes-2) * max(1, m.old.Limit/int64(nodes))
}

// chargeHistory tells the oracle of a report, so that it does not take the owner's later denials for wrong ones.
func (m *meter) chargeHistory(now, cost int64) {
	for range cost {
		m.charged.add(now + start)
	}
}
