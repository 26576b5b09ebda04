package transfer

// When two clusters merge or a network partition heals, the owner of a partition may already hold it while a second
// holder does too. The second holder redirects its checks to the owner as soon as it has released its counters. If the
// owner decided those checks before the counters arrive, it would count from zero, and the merge would lose them.

// Merging reports whether this node is pulling the counters of a second holder. Calls for the partition then have to
// wait; see [Core.WakeWhenUnblocked]. It is safe for concurrent use.
func (c *Core) Merging(p int) bool {
	return p >= 0 && p < len(c.ledgers) && c.ledgers[p].merging.Load()
}

func (c *Core) setMerging(p int, merging bool) {
	if l := &c.ledgers[p]; l.merging.Load() != merging {
		l.merging.Store(merging)
		c.wakeChecks(p)
	}
}

// hasSecondHolder reports whether more than one source has decided. None of them then has all the usage.
func (r *round) hasSecondHolder() bool {
	holders := 0
	for i := range r.sources {
		if r.sources[i].status == Held {
			holders++
		}
	}
	return holders > 1
}
