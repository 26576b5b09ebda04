package limit

// Coarsen returns the state of a sliding_window_log counter in a log with room for only so many stamps, which must be
// at least 2. If s has more stamps, Coarsen divides time into periods of window/(stamps-1), and moves the cost of each
// period to its latest stamp. No cost is lost and none expires sooner, so the counter allows nothing that s would deny.
//
// A state of another algorithm is returned as it is. Coarsen does not change s.
func (r *Rule) Coarsen(s State, stamps int) State {
	l, isLog := r.strategy.(*slidingLog)
	if !isLog || s.C == 0 {
		return s
	}
	return l.coarsen(s, int64(max(2, stamps)))
}

func (l *slidingLog) coarsen(s State, most int64) State {
	c, _ := l.liveAt(&s, l.freshAt(s)-l.window) // as of the newest stamp
	// The periods do not depend on the stamps, so a cost that is moved again and again still expires.
	period := int64(1)
	if c.stamps > most {
		period = (l.window + most - 2) / (most - 1)
	}
	log := make([]Stamp, 0, most)
	for i := c.oldest; c.stamps > 0; c.stamps-- {
		stamp := s.Log[i]
		if last := len(log) - 1; last >= 0 && log[last].At/period == stamp.At/period {
			stamp.Cost += log[last].Cost
			log = log[:last]
		}
		log = append(log, stamp)
		i = nextIndex(s.Log, i)
	}
	return State{A: c.used, C: int64(len(log)), Log: log[:most]}
}
