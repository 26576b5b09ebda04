package peerrpc

import (
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/owner"
)

// listener takes the late answers of a stream, and the charges of its parked calls.
type listener struct{ stream *frameDecider }

// Answer implements owner.Late.
func (l listener) Answer(frame uint64, call int, result owner.Result) {
	l.stream.late.Answer(frame, call, result)
}

// Charged implements owner.ChargeListener.
func (l listener) Charged(frame uint64, call int) {
	l.stream.receipts.add(batch.NewReceipt(frame, call))
}

// renumbered takes the late answers to a frame of which some records are no calls.
type renumbered struct {
	to      owner.ChargeListener
	records []int // of the calls
}

func (d *frameDecider) renumbered() owner.ChargeListener {
	r := renumbered{to: listener{d}}
	for i, err := range d.errs {
		if err == nil {
			r.records = append(r.records, i)
		}
	}
	return r
}

// Answer implements owner.Late.
func (r renumbered) Answer(frame uint64, call int, result owner.Result) {
	r.to.Answer(frame, r.records[call], result)
}

// Charged implements owner.ChargeListener.
func (r renumbered) Charged(frame uint64, call int) { r.to.Charged(frame, r.records[call]) }
