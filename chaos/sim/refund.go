package sim

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// RefundResult is what came of the refunds of a run.
type RefundResult struct {
	Refunds, Resets int
	Blocks, Lifts   int      // blocks that owners started, and resets of blocks
	Undone          []string // keys for which an owner lacked more answered refunds than a standby may
}

// step is a decision of an owner in a run with refunds.
type step struct {
	at      int64
	back    int64 // the cost of a refund; 0 for a check
	room    int64 // that a check found
	charged bool
	heard   bool // the refund was answered in time
}

// stamp returns the time of a decision. Each is later than the one before, so that times keep their order.
func (k *key) stamp(now int64) int64 {
	k.lastDecided = max(now, k.lastDecided+1)
	return k.lastDecided
}

// record adds a decision to the key's steps.
func (c *check) record() {
	if !c.from.w.cfg.Refunds {
		return
	}
	st := step{at: c.decided + start, back: c.back, room: c.verdict.Remaining}
	if c.back == 0 && c.verdict.Allowed {
		st.charged = true
		st.room++
	}
	if st.charged && c.key.isBlock() {
		c.from.w.refunds.Blocks++
	}
	c.step = len(c.key.steps)
	c.key.steps = append(c.key.steps, st)
}

// isBlock reports whether the i-th key stands for a block, which is a log with room for one request.
func (w *world) isBlock(i int) bool { return w.cfg.Refunds && i%15 == 2 }

// isBlock reports whether the key stands for the block of another key.
func (k *key) isBlock() bool { return k.blocks != nil }

// mayBlock follows an owner's denial. If the key has block_for, the gateway asks to start its block.
func (w *world) mayBlock(c *check) {
	if c.key.block != nil && !w.closed {
		w.ask(c.from, c.key.block)
	}
}

// mayRefund follows an admission. Some keys often get it back at once, as when another limit denies.
func (w *world) mayRefund(c *check) {
	switch {
	case !w.cfg.Refunds:
	case c.key.undoes && w.chance(25):
		w.refund(c.from, c.key, 1)
	default:
		c.key.unspent++
	}
}

// someoneRefunds refunds up to two thirds of a limit, resets a counter or lifts a block.
//
// In a split it does so once for each key. With a reset on each side, both sides would get the whole limit
// again, while the reference gets it only once.
func (w *world) someoneRefunds() {
	n, k := w.nodes[w.rand.IntN(len(w.nodes))], w.keys[w.rand.IntN(len(w.keys))]
	if k.unspent == 0 || w.wasApart(k.lastRefund) {
		return
	}
	k.lastRefund = w.now
	if k.isBlock() || w.chance(25) {
		k.unspent = 0
		w.refund(n, k, limit.MaxCost)
		return
	}
	units := w.between(1, min(k.unspent, k.old.Limit*2/3))
	k.unspent -= units
	w.refund(n, k, units)
}

// wasApart reports whether a split that still lasts had begun by that time.
func (o *oracle) wasApart(at int64) bool {
	return slices.ContainsFunc(o.splits, func(s *split) bool { return o.w.now <= s.until && at >= s.until-longest-s.lasts })
}

// refund has a gateway send a refund.
func (w *world) refund(n *node, k *key, units int64) {
	if w.closed || !n.running() || n.core.Ring() == nil {
		return
	}
	c := &check{key: k, from: n, run: n.boots, deadline: w.now + patience, back: units}
	w.after(patience, func() { c.over = true })
	c.look()
}

// refund decides a refund. Near the end of a window it is lost, because clocks differ about its window.
func (n *node) refund(c *check) {
	w, k := n.w, c.key
	if k.nearEnd(w.now) {
		return
	}
	call := k.call(c.from)
	call.Mode, call.Cost = algorithm.Refund, c.back
	if err := n.table.Decide(n.clock(), &call, &c.verdict); err != nil {
		w.wrong("%s does not refund %s: %v", n.id, k.name, err)
	}
	w.note("%d %s: %s gets back %d, and has %d\n", w.now, n.id, k.name, c.back, c.verdict.Remaining)
	c.decided = k.stamp(w.now)
	c.record()
	switch {
	case k.isBlock():
		w.refunds.Lifts++
	case c.back == limit.MaxCost:
		w.refunds.Resets++
	default:
		w.refunds.Refunds++
	}
	n.later(w.hesitation(), func() { n.charge(c) })
}

func (k *key) aligned() bool {
	return k.old.Algorithm == limit.FixedWindow || k.old.Algorithm == limit.SlidingWindowCounter
}

// nearEnd reports whether clocks may differ about the key's window.
func (k *key) nearEnd(now int64) bool {
	return k.aligned() && (now+start+transit)%int64(k.old.Window) < 2*transit
}

// refund applies a refund that an owner has decided, whether it was answered or not.
func (r *reference) refund(st *step) {
	switch {
	case st.back == 0:
	case st.back == limit.MaxCost:
		r.state, r.next = algorithm.State{}, algorithm.State{}
	case r.next.C > 0 && st.at >= r.next.A:
		r.next, _ = r.rule.Refund(r.next, st.at, st.back)
		if r.next.C == 0 {
			r.state, r.next = algorithm.State{}, algorithm.State{}
		}
	default:
		r.state, _ = r.rule.Refund(r.state, st.at, st.back)
	}
}

// undone returns the most that a check found less than a counter would have had with all charges and all
// answered refunds.
func (k *key) undone() (most int64) {
	h := history{rule: k.old}
	doubtful := k.doubtful(int64(k.old.Window))
	for _, st := range k.steps {
		switch {
		case st.back == 0:
			most = max(most, h.sureRoom(st.at, doubtful)-st.room)
			if st.charged {
				h.state = h.rule.Spend(h.state, st.at, algorithm.Held{}, 1)
				h.times = append(h.times, st.at)
			}
		case !st.heard:
		case st.back == limit.MaxCost:
			h.state, h.times = algorithm.State{}, nil
		default:
			h.state, _ = h.rule.Refund(h.state, st.at, st.back)
			h.times = h.times[:max(0, int64(len(h.times))-st.back)]
		}
	}
	return most
}

// sureRoom returns the room that there is even if every charge had come a little later than it did.
func (h *history) sureRoom(now, doubtful int64) int64 {
	window := int64(h.rule.Window)
	room := h.rule.Peek(h.state, now, 1).Remaining - 2 - 2*(transit*h.rule.Limit+window-1)/window
	switch since := now % window; {
	case h.rule.Algorithm == limit.SlidingWindowLog:
		return h.rule.Limit - h.after(now-window-transit)
	case h.rule.Algorithm == limit.SlidingWindowCounter:
		return room - doubtful
	case h.rule.Algorithm != limit.FixedWindow:
		return room
	case since > transit && since < window-transit:
		return h.rule.Limit - h.after(now-since-transit)
	}
	return 0
}

// judgeRefunds checks that refunds are as durable as charges: a fault may undo only as many units as it may lose.
// It also lists the key if more was undone than a standby may lack.
func (o *oracle) judgeRefunds(k *key) {
	if !o.w.cfg.Refunds || o.changed || o.turned || k.slack < 0 || k.isAsync() {
		return
	}
	undone := k.undone()
	if undone > k.slack {
		o.refunds.Undone = append(o.refunds.Undone, k.name)
	}
	excused := max(k.slack, k.excused)
	if undone > excused && !k.fromDisk {
		o.w.wrong("%s: %d refunded units came back; the faults excuse %d", k.name, undone, excused)
	}
}

// withMarkFlaws returns the entries as a node with a planted fault imports them.
func (s *store) withMarkFlaws(p int, entries []owner.Entry) []owner.Entry {
	switch flaw := s.n.w.cfg.flaw; {
	case flaw == stubbornThaw && s.n.frozen(p):
		entries = slices.Clone(entries)
		for i := range entries {
			entries[i].Mark = algorithm.Mark{}
		}
	case flaw == timelessResets:
		entries = slices.Clone(entries)
		for i := range entries {
			entries[i].Mark.HasReset = false
		}
	}
	return entries
}
