package batch

import "math"

// A Receipt identifies a call that the other side has counted on one stream.
type Receipt uint64

// NewReceipt returns the receipt for the call at the given index of a frame.
func NewReceipt(frame uint64, index int) Receipt { return Receipt(frame*MaxCalls + uint64(index)) }

// Frame returns the id of the call's frame.
func (r Receipt) Frame() uint64 { return uint64(r / MaxCalls) }

// LostCalls are the calls whose fate was pending when their stream ended. It stays pending until Resolve.
type LostCalls struct {
	calls map[callID]*Unanswered
}

// IsEmpty reports whether there are no such calls.
func (l LostCalls) IsEmpty() bool { return len(l.calls) == 0 }

// FirstFrame returns the id of the earliest frame with a lost call.
func (l LostCalls) FirstFrame() uint64 {
	first := uint64(math.MaxUint64)
	for id := range l.calls {
		first = min(first, id.frame)
	}
	return first
}

// Resolve marks the calls that have a receipt as Counted, and gives all others the fate rest. That is Failed if no receipt
// can be missing, and otherwise Unknown.
func (l LostCalls) Resolve(receipts []Receipt, rest Fate) {
	pending := followed{calls: l.calls}
	for _, r := range receipts {
		pending.decide(callID{r.Frame(), int(r % MaxCalls)}, Counted)
	}
	for id := range pending.calls {
		pending.decide(id, rest)
	}
}

// lose returns the error of a call that was waiting for its answer when the stream ended. Even a call that is
// known to be charged needs a receipt, because the other side may have crashed. b.mu is held.
func (b *Batcher) lose(id callID) error {
	if b.cfg.FollowFor == 0 {
		return b.cfg.Lost
	}
	u := &Unanswered{cause: b.cfg.Lost}
	b.followed.add(id, u, math.MaxInt64, true)
	return u
}
