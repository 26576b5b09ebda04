package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/owner/transfer"
)

// link is a way from one node to another.
type link struct{ from, to *node }

// quality is how likely a message is lost, doubled or held up.
type quality struct {
	lose, double, hold float64 // percent
}

var (
	// datagram is the worst that a message between cores can meet: in truth
	// they travel on streams.
	datagram = quality{lose: 1, double: 2, hold: 5}
	// call is a check or its answer: a stream doubles nothing, and what it
	// loses is not sent again.
	call = quality{lose: 0.05, hold: 1}
	// lossy is a claim or a wake-up. Nobody repeats those, but they must bear being lost.
	lossy = quality{lose: 1, hold: 5}
)

// carry takes a message from one node to another. refused is called when no
// process listens there. It reports whether the message is lost by chance.
func (w *world) carry(from, to *node, t quality, deliver, refused func()) (lost bool) {
	if w.calm() {
		t = quality{}
	}
	copies := 1
	if w.chance(t.double) {
		copies = 2
	}
	lost = true
	for range copies {
		if w.chance(t.lose) {
			continue
		}
		lost = false
		delay := w.between(200_000, max(w.cfg.Delay, 1*ms))
		if w.chance(t.hold) {
			delay += w.between(0, 20*ms)
		}
		delay += max(0, w.heldUntil[link{from, to}]-w.now)
		w.after(delay, func() { w.arrive(from, to, deliver, refused) })
	}
	return lost
}

func (w *world) arrive(from, to *node, deliver, refused func()) {
	switch {
	case from != to && w.cut[link{from, to}], w.filters(from, to, dropsPeerPort):
	case !to.up, w.filters(from, to, rejectsPeerPort):
		if !to.dark && !w.cut[link{to, from}] && from.up && refused != nil {
			from.run(refused)
		}
	default:
		to.run(deliver)
	}
}

// post sends a core's message.
func (w *world) post(from *node, to *node, m transfer.Message) {
	if w.spy != nil {
		w.spy(from, to, m)
	}
	_, relayed := m.(*transfer.Relay)
	if relayed && w.cfg.flaw == noRelays || w.filters(from, to, dropsLargePackets) && isLarge(m) {
		return
	}
	self := from.core.Self()
	run := from.boots
	w.carry(from, to, datagram,
		func() {
			if to.beside(self.ID) {
				to.core.Receive(to.clock(), self.ID, self.Boot, m)
				to.perform()
			}
		},
		func() {
			if from.boots == run {
				from.refused(to)
			}
		})
}

// reach says whether gossip gets from one node to another and back, if need be
// by way of a third.
func (w *world) reach(a, b *node) bool {
	if w.touch(a, b) {
		return true
	}
	return slices.ContainsFunc(w.nodes, func(c *node) bool { return c != a && c != b && w.touch(a, c) && w.touch(c, b) })
}

// touch says whether two running processes reach each other, both ways.
func (w *world) touch(a, b *node) bool {
	passes := func(from, to *node) bool { return !w.cut[link{from, to}] && !w.filters(from, to, dropsGossip) }
	return a.running() && b.running() && passes(a, b) && passes(b, a)
}

func (w *world) heal(l link) {
	delete(w.cut, l)
	w.reconnected = w.now
}
