package wire

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/free"
	"github.com/ringlimit/ringlimit/internal/base/requests"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Acquire is an AcquireRequest.
type Acquire struct {
	wait.Waiter
	TTL                     time.Duration // zero: the default
	Session                 string
	HoldNumber, SlotsNumber uint64
}

// AppendAcquire appends the fields of an AcquireRequest.
func AppendAcquire(b []byte, a *Acquire) []byte {
	b = appendGroup(b, a.Checks)
	if a.Cost != 0 {
		b = appendPresent(b, two, uint64(max(a.Cost, 0))) // it is negative for a free waiter
	}
	b = appendBool(b, three, a.Holds)
	if a.TTL != 0 {
		b = appendDuration(b, four, a.TTL)
	}
	b = appendNumber(b, five, uint64(a.Priority))
	if a.MaxWait != 0 {
		b = appendDuration(b, six, max(a.MaxWait, 0))
	}
	b = appendBool(b, seven, a.FallsBack)
	b = appendBool(b, eight, a.IsOpen)
	b = appendString(b, nine, a.Ticket)
	b = appendBool(b, ten, a.SplitsHold)
	b = appendBool(b, n11, len(a.Checks) > 0 && a.Checks[0].AsRuled)
	b = appendString(b, n12, a.Session)
	b = appendNumber(b, n13, a.HoldNumber)
	return appendNumber(b, n14, a.SlotsNumber)
}

// appendGroup appends the checks of an AcquireRequest or a PauseRequest.
func appendGroup(b []byte, checks []limit.Request) []byte {
	for i := range checks {
		var at int
		b, at = begin(b, one)
		b = AppendCheck(b, &checks[i])
		b = end(appendNumber(b, n12, uint64(checks[i].Estimate)), at)
	}
	return b
}

// ReadAcquire reads an AcquireRequest. It returns the checks separately, because they are not complete yet. Its
// error is a *limit.InputError.
func ReadAcquire(s string) (a Acquire, checks []Check, err error) {
	var ttl ttlField
	asRuled := false
	err = eachField(s, "request", func(f field) (err error) {
		switch f.tag {
		case one | kindBytes:
			checks, err = addToGroup(checks, f.bytes)
		case two | kindVarint:
			a.Cost, err = amount("cost", int64(f.number), 0)
			a.Cost = free.Encode(a.Cost)
		case three | kindVarint:
			a.Holds = f.number != 0
		case four | kindBytes:
			ttl.add(f.bytes)
		case five | kindVarint:
			a.Priority = int(int32(f.number))
		case six | kindBytes:
			a.MaxWait, err = readSpan("max_wait", f.bytes)
			a.MaxWait = requests.MaxWait(a.MaxWait)
		case seven | kindVarint:
			a.FallsBack = f.number != 0
		case eight | kindVarint:
			a.IsOpen = f.number != 0
		case nine | kindBytes:
			a.Ticket, err = text("ticket", f.bytes)
		case ten | kindVarint:
			a.SplitsHold = f.number != 0
		case n11 | kindVarint:
			asRuled = f.number != 0
		case n12 | kindBytes:
			a.Session, err = text("session", f.bytes)
		case n13 | kindVarint:
			a.HoldNumber = f.number
		case n14 | kindVarint:
			a.SlotsNumber = f.number
		}
		return err
	})
	if err != nil {
		return a, nil, err
	}
	for i := range checks {
		checks[i].AsRuled = asRuled
	}
	a.TTL, err = ttl.read()
	return a, checks, err
}

func addToGroup(checks []Check, body string) ([]Check, error) {
	if len(checks) == limit.MaxLimits {
		return nil, &limit.InputError{Field: "checks", Problem: fmt.Sprintf("has more than %d entries", limit.MaxLimits)}
	}
	var c Check
	_, err := ReadReserve(body, &c)
	return append(checks, c), err
}

// readSpan is readDuration with an error that names the field.
func readSpan(name, s string) (time.Duration, error) {
	d, err := readDuration(s)
	if err != nil {
		return 0, Malformed(name)
	}
	return d, nil
}

// AppendPause appends the fields of a PauseRequest.
func AppendPause(b []byte, checks []limit.Request, d time.Duration) []byte {
	return appendDuration(appendGroup(b, checks), two, d)
}

// ReadPause reads a PauseRequest. Its error is a *limit.InputError.
func ReadPause(s string) (checks []Check, d time.Duration, err error) {
	err = eachField(s, "request", func(f field) (err error) {
		switch f.tag {
		case one | kindBytes:
			checks, err = addToGroup(checks, f.bytes)
		case two | kindBytes:
			d, err = readSpan("duration", f.bytes)
		}
		return err
	})
	if err == nil && (d < 0 || d > wait.LongestPause) {
		err = &limit.InputError{Field: "duration", Problem: fmt.Sprintf("is %v; it must be from 0 to %v", d, wait.LongestPause)}
	}
	return checks, d, err
}
