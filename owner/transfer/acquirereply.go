package transfer

import (
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// handleAcquireReply takes the answers of a source. Most of them, in a large move, are one
// more chunk, and concern nothing but that source.
func (c *Core) handleAcquireReply(from membership.NodeID, boot membership.BootID, m *AcquireReply) {
	if known := c.view.find(from); known != nil && known.Boot == boot {
		known.missed = 0 // this node has reached it
	}
	further := false
	delay := c.observeDelay(from, boot, m.At)
	for _, part := range m.Answers {
		if part.Partition < 0 || part.Partition >= len(c.parts) {
			continue
		}
		r := c.parts[part.Partition].round
		if r == nil || r.attempt != part.Attempt {
			continue // an answer to a round that is over
		}
		s := r.find(from)
		if s == nil || s.boot != boot || s.step == done || part.Pulled != (s.step == pulling) {
			continue
		}
		part.Chunk = c.aged(part.Chunk, delay)
		c.takePart(&part, s)
		if s.step == pulling {
			c.advanceSource(part.Partition, r, s)
		}
		further = further || s.step != pulling
	}
	if further {
		c.advance()
	}
}

func (c *Core) takePart(part *Answer, s *source) {
	if part.Status == Held {
		c.parts[part.Partition].holder = s.node
	}
	s.asked, s.pause = 0, 0
	switch {
	case part.Status == Busy:
		s.step, s.status, s.again = asking, Busy, c.now+askAgain
		s.release, s.from = 0, 0
	case s.status == Held && part.Status != Held: // it has handed off the counters, and may have kept a copy
		*s = source{node: s.node, boot: s.boot, heard: c.now}
		c.repeatRound(c.parts[part.Partition].round)
	case part.Status == Denied:
		s.step, s.status = done, Denied
	case !part.Pulled:
		s.step, s.status = queued, part.Status
		s.counters, s.released = min(part.Chunk.Counters, mostAnnounced), part.Release != 0
		if c.parts[part.Partition].wanted {
			c.do(Wake{part.Partition}) // a holder decides on: checks that came before it was known can go there
		}
	default:
		c.takeChunk(part, s)
	}
}

// takeChunk merges counters, each chunk of a release in its turn.
func (c *Core) takeChunk(part *Answer, s *source) {
	switch {
	case part.Release > s.release && part.From == 0: // it was released anew
		s.release, s.from = part.Release, 0
	case part.Release != s.release || part.From != s.from:
		return
	}
	// If an earlier round took this release and the Ack was lost, this node has decided since.
	pt := &c.parts[part.Partition]
	s.taken = pt.taken[s.node] == Release{part.Partition, s.boot, part.Release}
	s.handoff = part.Status == Held && !part.Doubt && !s.taken
	c.noteIntact(part, s)
	if part.Status == Held && !s.taken && !pt.round.merging {
		pt.intactSince = 0 // this node's own counters, if it has any, are mixed with those of another holder
	}
	if s.handoff {
		part.Chunk.setOrigin(owner.HandedOff)
	}
	if part.OnlyTallied {
		c.importChunk(part.Partition, &part.Chunk)
	} else {
		c.take(part.Partition, &part.Chunk)
	}
	s.status, s.heard, s.again = part.Status, c.now, c.now
	s.from, c.pulledAt = part.Chunk.Next, c.now
	if !part.Chunk.More {
		s.step, s.whole = done, true
	}
}
