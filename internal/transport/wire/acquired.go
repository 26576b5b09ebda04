package wire

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/base/wait"
)

// Acquired is an AcquireResponse.
type Acquired struct {
	wait.Answer // without its holds
	Held        AcquiredHold
	HeldSlots   AcquiredHold
	AtOwner     bool
}

// AcquiredHold is the message of that name. The zero value holds nothing.
type AcquiredHold struct {
	ID     string
	Number uint64
}

// AppendAcquired appends the fields of an AcquireResponse that is sent at now.
func AppendAcquired(b []byte, a *Acquired, now time.Time) []byte {
	var numbers Numbers
	b, at := begin(b, one)
	b = end(AppendVerdict(b, &a.Verdict, now, &numbers), at)
	b = numbers.take(b, two)
	b = appendBool(b, three, a.IsFinal)
	b = appendString(b, four, a.Ticket)
	b = appendNumber(b, five, uint64(a.Width))
	b = appendDuration(b, six, a.RetryIn)
	if a.Pace.Unit > 0 {
		b, at = begin(b, seven)
		b = appendDuration(b, one, a.Pace.Unit)
		b = appendNumber(b, two, uint64(a.Pace.Burst))
		b = end(appendBool(b, three, a.Pace.IsPerCall), at)
	}
	b = appendAcquiredHold(b, eight, a.Held)
	b = appendAcquiredHold(b, nine, a.HeldSlots)
	b = appendNumber(b, ten, uint64(a.Verdict.Owner))
	return appendBool(b, n11, a.AtOwner)
}

func appendAcquiredHold(b []byte, tag uint64, h AcquiredHold) []byte {
	if h == (AcquiredHold{}) {
		return b
	}
	b, at := begin(b, tag)
	b = appendString(b, one, h.ID)
	return end(appendNumber(b, two, h.Number), at)
}

// ReadAcquired reads an AcquireResponse.
func ReadAcquired(s string) (a Acquired, err error) {
	var verdict string
	var rules Rules
	var owner uint32
	err = eachField(s, "response", func(f field) (err error) {
		switch f.tag {
		case one | kindBytes:
			verdict = f.bytes
		case two | kindBytes:
			err = rules.learn(f.bytes)
		case three | kindVarint:
			a.IsFinal = f.number != 0
		case four | kindBytes:
			a.Ticket = f.bytes
		case five | kindVarint:
			a.Width = int(uint32(f.number))
		case six | kindBytes:
			a.RetryIn, err = readDuration(f.bytes)
		case seven | kindBytes:
			a.Pace, err = readPace(f.bytes)
		case eight | kindBytes:
			a.Held, err = readAcquiredHold(f.bytes)
		case nine | kindBytes:
			a.HeldSlots, err = readAcquiredHold(f.bytes)
		case ten | kindVarint:
			owner = uint32(f.number)
		case n11 | kindVarint:
			a.AtOwner = f.number != 0
		}
		return err
	})
	if err != nil {
		return a, err
	}
	err = readVerdict(verdict, &a.Verdict, &rules)
	a.Verdict.Owner = owner
	return a, err
}

func readPace(s string) (p wait.Pace, err error) {
	err = eachField(s, "pace", func(f field) (err error) {
		switch f.tag {
		case one | kindBytes:
			p.Unit, err = readDuration(f.bytes)
		case two | kindVarint:
			p.Burst = int64(f.number)
		case three | kindVarint:
			p.IsPerCall = f.number != 0
		}
		return err
	})
	return p, err
}

func readAcquiredHold(s string) (h AcquiredHold, err error) {
	err = eachField(s, "hold", func(f field) error {
		switch f.tag {
		case one | kindBytes:
			h.ID = f.bytes
		case two | kindVarint:
			h.Number = f.number
		}
		return nil
	})
	return h, err
}

// AppendSettle appends the fields of a SettleRequest with a cost.
func AppendSettle(b []byte, id string, cost int64) []byte {
	return appendPresent(appendString(b, one, id), two, uint64(cost))
}
