package sim

// SetIntactSince is called by the core before it holds a partition.
func (s *store) SetIntactSince(p int, since int64) {
	switch flaw := s.n.w.cfg.flaw; {
	case flaw == distrustedHandoffs && !s.n.own[p]:
		since = s.n.clock()
	case flaw == trustedTakeovers:
		since = s.n.skew
	}
	s.Table.SetIntactSince(p, since)
	s.n.w.metering.judgeIntact(s.n, p, since-s.n.skew)
}

// judgeIntact checks that a node has every charge that was counted since the given time. Otherwise the refund of such a
// charge would give back another request's cost. It needs meters whose usage only rises. o may be nil.
func (o *metering) judgeIntact(n *node, partition int, since int64) {
	if o == nil || o.w.cfg.Exact || o.w.cfg.Summed || o.w.mostHolders > 1 { // nobody can know what a second holder has counted
		return
	}
	for _, m := range o.meters {
		if m.partition != partition || m.resetAt != 0 {
			continue
		}
		has := m.countedAt(n)
		for _, c := range m.checks {
			had := m.old.Limit - c.verdict.Remaining
			if c.decided > since && c.verdict.Allowed && has < had {
				o.w.wrong("%s takes %s for intact with a usage of %d, but %s has counted %d", n.id, m.name, has, c.decidedBy.id, had)
				break
			}
		}
	}
}
