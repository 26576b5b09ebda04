package transfer

import "slices"

// In an overloaded cluster, gossip declares several live members dead at once, often for many seconds. If they are a
// partition's holder and its standby, a takeover would start the counters from zero. The split wait prevents that, but
// an elastic cluster has none. So a congested node waits for such members, as long as it stays congested.

// doubtsDeaths reports whether a round must not skip its silent sources, because they may have every complete copy.
// A copy from another source does not end the doubt: it may be a substitute's, which has only a few counters.
func (c *Core) doubtsDeaths(p int) bool {
	pt := &c.parts[p]
	if c.cfg.SplitWait != 0 || pt.complete || !c.congested() {
		return false
	}
	silent := 0
	for i := range pt.round.sources {
		s := &pt.round.sources[i]
		isSilent := c.mayBeStarved(s)
		if s.status == Held && (s.whole || !isSilent && !s.skipped) {
			return false // the holder's counters are here, or will come
		}
		if isSilent {
			silent++
		}
	}
	return silent >= 2
}

// reconsiderDoubt is called when a source offers the partition. If that source has already answered that it is not the
// holder, a silent member has handed the partition to it since. The round asks again, instead of waiting for that member.
func (c *Core) reconsiderDoubt(r *round, offering *source) {
	if offering.step != done || offering.skipped || offering.status == Held {
		return
	}
	if slices.ContainsFunc(r.sources, func(s source) bool { return s.doubted }) {
		c.repeatRound(r)
	}
}

// mayBeStarved reports whether a source is an owner that recently fell silent, and is not known to have exited or crashed.
func (c *Core) mayBeStarved(s *source) bool {
	m := c.view.findAt(&s.index, s.node)
	if m == nil || m.Boot != s.boot || m.Repaired {
		return false
	}
	silent, isSilent := m.silence(c.now)
	return isSilent && c.now-silent.since < AskDeadFor
}
