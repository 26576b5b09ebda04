package transfer

import "github.com/ringlimit/ringlimit/internal/overload/recovery"

// A late answer is usually slow rather than lost, and repeating the question makes it slower. That
// hardly matters among a few nodes, but the number of questions grows with the square of the
// cluster's size. Larger clusters therefore repeat their messages less often.
const (
	// smallCluster is the largest number of members that repeat questions without backoff.
	smallCluster = 6
	// longestAskPause bounds the time between two questions to a silent source.
	longestAskPause = 1_000 * ms
	// While no reply waits for a standby, a congested node repeats a batch and bypasses the standby
	// after these multiples of its Starvation, which is after 1.6 s and 5 s at most.
	resendFactor = 8
	bypassFactor = 25
)

func (c *Core) large() bool { return len(c.gossip.Members) > smallCluster }

// askPause returns how long to wait for a source's answer before asking again.
func (c *Core) askPause(s *source) int64 {
	m := c.view.find(s.node)
	extra := int64(len(c.gossip.Members) - smallCluster)
	if m == nil || m.State == Dead && !s.doubted || extra <= 0 {
		return askAgain
	}
	longest := min((1+extra)*askAgain, longestAskPause)
	return min(max(askAgain+2*m.trip, 4*s.pause), longest)
}

// nextOffer returns when to repeat the offers.
func (c *Core) nextOffer() int64 {
	next := nextMultiple(c.now, offerEvery)
	if c.inPlace {
		return max(next, c.heartbeats.next) // it is not worth waking up for
	}
	return next
}

// sentOffers describes the offers that were last sent together.
type sentOffers struct {
	at   int64
	cost recovery.Cost
}

// mayOffer reports whether the budget covers as many offers as last time. Offers can wait for the budget,
// because a new owner asks for its partitions without an offer. They are made once a second in any case, since only an
// offer repairs a lost Ack.
func (c *Core) mayOffer() bool {
	return c.cfg.Budget.Available(c.now) > c.lastOffers.cost || c.now-c.lastOffers.at >= longestAskPause
}

// payForOffers charges the budget for offers, but never overdraws it. Otherwise the offers that are made in any case
// could keep the budget overdrawn for ever.
func (c *Core) payForOffers(messages int) {
	cost := recovery.Cost(messages) * recovery.Message
	c.lastOffers.cost += cost
	c.cfg.Budget.SpendAvailable(c.now, cost)
}

// canWait reports whether a partition's standby gets more time than usual. A substitute means more messages,
// so a congested node turns to a substitute promptly only if replies are waiting.
func (c *Core) canWait(p int) bool {
	if !c.congested() || c.now-c.parts[p].replica.heard >= bypassFactor*c.Starvation() {
		return false
	}
	return !c.ledgers[p].repliesWait()
}

// retransmitSlowly repeats what a standby has not acknowledged for a while.
func (c *Core) retransmitSlowly(p int) {
	r := &c.parts[p].replica
	r.listed = true
	c.unacked = append(c.unacked, p)
	if c.now-max(r.heard, r.resent) < resendFactor*c.Starvation() {
		return
	}
	r.resent = c.now
	c.resend(p)
	c.pump(p)
}
