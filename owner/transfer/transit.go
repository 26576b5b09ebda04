package transfer

import "github.com/ringlimit/ringlimit/membership"

const (
	// usualDelay is too short to be worth a correction.
	usualDelay = 20 * ms
	// longestDelay exceeds any pause that leaves the fence open. A longer delay is more likely to mean
	// that the sender's machine was suspended together with its clock.
	longestDelay = FenceAfter + longestTrip
	// Clocks drift, so the offset of a clock may grow by a tenth of the time between two messages, up to mostDrift.
	mostDrift = 10 * ms
	// catchUpTime is how long a node needs after a pause to read the messages that have waited in its sockets.
	catchUpTime = 20 * ms
)

// A peerClock estimates how long a peer's messages were held up, for example in the socket of a paused node.
//
// The times in a counter travel as ages. Without a correction, a counter that was held up for half a second
// would end its window half a second late, and that window would take charges that belong to the next window.
//
// The two clocks need not agree. A message is compared only with the fastest recent message from the same peer.
type peerClock struct {
	offset   int64 // this node's time when the fastest message arrived, minus the peer's time when it left
	observed int64 // when the latest message arrived; 0 if none has
	usableAt int64 // until this time, every message so far may have waited through a pause of this node
}

// observe records a message that left at the given time of the peer's clock, and returns its delay.
func (k *peerClock) observe(sent, now int64) (delay int64) {
	offset := now - sent
	k.offset += min((now-k.observed)/10, mostDrift)
	if k.observed == 0 || offset < k.offset || offset-k.offset > longestDelay {
		k.offset = offset
	}
	k.observed = now
	return offset - k.offset
}

// observeDelay records when a message was sent, and returns how long it was held up, or 0 if that is unknown.
func (c *Core) observeDelay(from membership.NodeID, boot membership.BootID, sent int64) int64 {
	m := c.view.find(from)
	if m == nil || m.Boot != boot || sent == 0 {
		return 0
	}
	if m.clock.observed == 0 {
		m.clock.usableAt = c.caughtUpAt
	}
	return m.clock.observe(sent, c.now)
}

// notePause notices that this node was paused, because no event came although a tick was due.
func (c *Core) notePause(now int64) {
	if now-max(c.now, c.wake) > usualDelay {
		c.caughtUpAt = now + catchUpTime
	}
}

// mayHideDelay reports whether a peer's message may have waited through a pause of this node, although observeDelay
// has found no delay. That happens if no message from before the pause is there to compare it with.
func (c *Core) mayHideDelay(from membership.NodeID, boot membership.BootID) bool {
	m := c.view.find(from)
	if m == nil || m.Boot != boot {
		return c.now < c.caughtUpAt
	}
	return c.now < m.clock.usableAt
}

// aged returns a delayed chunk as it would be if it had been sent just now.
func (c *Core) aged(chunk Chunk, delay int64) Chunk {
	if delay > usualDelay {
		chunk.Entries = written{c.now - delay, chunk.Entries}.clone().age(c.now)
	}
	return chunk
}
