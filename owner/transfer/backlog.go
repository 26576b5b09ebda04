package transfer

import (
	"slices"

	"github.com/ringlimit/ringlimit/owner"
)

// backlog is what a holder has charged and its standby does not have yet. The reply to a
// charge waits until no more than a given slack of the counter's charges would be lost with
// this node. It reads no clock and knows no other node.
type backlog struct {
	// Only a charge looks a counter up by its ID. Everything else refers to it by its index in progress.
	index    map[owner.ID]int
	progress []progress
	free     []int // unused elements of progress
	dirty    []int // counters to send, in the order of their first charge
	waits    []wait
	sent     []batch // not acknowledged, ascending
	spare    []batch // to be used again
	number   uint64  // of the latest batch
}

// Reply is the shell's name for what waits until a charge is replicated; it comes back in
// [Shell.Reply].
type Reply any

// progress is what one counter was charged since all of it was acknowledged, in units of
// cost, and how much of that is.
type progress struct {
	id             owner.ID
	charged, acked int64
	batches        int32 // how many unacknowledged batches contain the counter
	dirty          bool
}

// batch is counters on their way, and how far each was charged by then.
type batch struct {
	number uint64
	ids    []owner.ID
	totals []total // one for each of ids
	left   int64   // when it was sent first
	at     int64   // when it was sent last
}

// total is how much a counter had been charged when it was put in a batch.
type total struct {
	counter int
	charged int64
}

// wait is a reply that may go when so much is acknowledged.
type wait struct {
	reply   Reply
	counter int
	acked   int64
}

// charge enters a charge and returns how much of the counter's charges the standby lacks
// now. If that is more than the slack, the reply waits.
func (l *backlog) charge(id owner.ID, cost, slack int64, r Reply) (missing int64) {
	counter := l.touch(id)
	p := &l.progress[counter]
	p.charged += cost
	if p.charged-p.acked > slack {
		l.waits = append(l.waits, wait{r, counter, p.charged - slack})
	}
	return p.charged - p.acked
}

// touch puts a counter into the next batch, and returns its index.
func (l *backlog) touch(id owner.ID) (counter int) {
	counter, ok := l.index[id]
	if !ok {
		counter = l.add(id)
	}
	l.markDirty(counter)
	return counter
}

// missing returns how much of a counter's charges has not been confirmed.
func (l *backlog) missing(id owner.ID) int64 {
	counter, ok := l.index[id]
	if !ok {
		return 0
	}
	return l.progress[counter].charged - l.progress[counter].acked
}

// add starts to track a counter, and returns its index.
func (l *backlog) add(id owner.ID) (counter int) {
	if last := len(l.free) - 1; last >= 0 {
		counter, l.free = l.free[last], l.free[:last]
		l.progress[counter] = progress{id: id}
	} else {
		counter = len(l.progress)
		l.progress = append(l.progress, progress{id: id})
	}
	if l.index == nil {
		l.index = make(map[owner.ID]int)
	}
	l.index[id] = counter
	return counter
}

func (l *backlog) markDirty(counter int) {
	if p := &l.progress[counter]; !p.dirty {
		p.dirty = true
		l.dirty = append(l.dirty, counter)
	}
}

// batch takes up to so many dirty counters to send. Their states are to be read
// after it: what is charged meanwhile is in them, or makes them dirty again.
func (l *backlog) batch(most int, now int64) batch {
	var b batch
	if last := len(l.spare) - 1; last >= 0 {
		b, l.spare = l.spare[last], l.spare[:last]
	}
	n := min(most, len(l.dirty))
	b.number, b.left, b.at = l.next(), now, now
	b.ids, b.totals = b.ids[:0], b.totals[:0]
	for _, counter := range l.dirty[:n] {
		p := &l.progress[counter]
		p.dirty = false
		p.batches++
		b.ids = append(b.ids, p.id)
		b.totals = append(b.totals, total{counter, p.charged})
	}
	l.dirty = slices.Delete(l.dirty, 0, n)
	l.sent = append(l.sent, b)
	return b
}

// cut leaves the last counters of a batch for another one.
func (l *backlog) cut(number uint64, n int) {
	i := slices.IndexFunc(l.sent, func(b batch) bool { return b.number == number })
	b := &l.sent[i]
	for _, t := range b.totals[n:] {
		l.progress[t.counter].batches--
		l.markDirty(t.counter)
	}
	b.ids, b.totals = b.ids[:n], b.totals[:n]
}

// counters returns the counters of a batch, or nil if the batch has been acknowledged.
func (l *backlog) counters(number uint64) []owner.ID {
	for i := range l.sent {
		if l.sent[i].number == number {
			return l.sent[i].ids
		}
	}
	return nil
}

func (l *backlog) next() uint64 {
	l.number++
	return l.number
}

// acked records that a batch has arrived, and calls release for each reply that may go now.
func (l *backlog) acked(number uint64, release func(Reply)) {
	i := slices.IndexFunc(l.sent, func(b batch) bool { return b.number == number })
	if i < 0 {
		return // it was acknowledged before
	}
	b := l.sent[i]
	l.sent = slices.Delete(l.sent, i, i+1)
	for _, t := range b.totals {
		l.match(t)
	}
	l.spare = append(l.spare, b)
	l.releaseDue(release)
}

// match takes note that a batch with so much of a counter's charges has arrived.
func (l *backlog) match(t total) {
	p := &l.progress[t.counter]
	p.acked = max(p.acked, t.charged)
	p.batches--
	if p.batches == 0 && !p.dirty { // the standby has every charge
		delete(l.index, p.id)
		l.free = append(l.free, t.counter)
	}
}

// releaseDue takes out the replies that may go. It follows every match, so that no reply still
// refers to an element of progress when that is reused.
func (l *backlog) releaseDue(release func(Reply)) {
	l.waits = slices.DeleteFunc(l.waits, func(w wait) bool {
		if l.progress[w.counter].acked < w.acked {
			return false
		}
		release(w.reply)
		return true
	})
}

// clear ends the wait of all replies: there is nobody who could acknowledge.
func (l *backlog) clear() (replies []Reply) {
	for _, w := range l.waits {
		replies = append(replies, w.reply)
	}
	*l = backlog{number: l.number}
	return replies
}
