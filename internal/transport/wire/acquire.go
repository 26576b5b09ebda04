package wire

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/wait"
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
	m := &ringlimitv1.AcquireRequest{
		Hold: a.Holds, SplitHold: a.SplitsHold, Priority: int32(a.Priority), FallBack: a.FallsBack, Open: a.IsOpen, Ticket: a.Ticket,
		AsRuled: len(a.Checks) > 0 && a.Checks[0].AsRuled, Session: a.Session, HoldNumber: a.HoldNumber, SlotsNumber: a.SlotsNumber,
	}
	if a.Cost != 0 {
		m.Cost = new(max(a.Cost, 0)) // it is negative for a free waiter
	}
	if a.TTL != 0 {
		m.Ttl = durationpb.New(a.TTL)
	}
	if a.MaxWait != 0 {
		m.MaxWait = durationpb.New(max(a.MaxWait, 0))
	}
	return appendMessage(appendGroup(b, a.Checks), m)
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
	var m ringlimitv1.AcquireRequest
	checks, err = readGroup(s, &m)
	if err != nil {
		return a, nil, err
	}
	a = Acquire{
		Waiter: wait.Waiter{
			Holds: m.Hold, SplitsHold: m.SplitHold, Priority: int(m.Priority), FallsBack: m.FallBack, IsOpen: m.Open, Ticket: m.Ticket,
		},
		Session: m.Session, HoldNumber: m.HoldNumber, SlotsNumber: m.SlotsNumber,
	}
	if m.Cost != nil {
		cost, err := amount("cost", *m.Cost, 0)
		if err != nil {
			return a, nil, err
		}
		a.Cost = free.Encode(cost)
	}
	if m.MaxWait != nil {
		a.MaxWait = requests.MaxWait(m.MaxWait.AsDuration())
	}
	for i := range checks {
		checks[i].AsRuled = m.AsRuled
	}
	a.TTL, err = readTTL(m.Ttl)
	return a, checks, err
}

// readGroup returns the checks of an AcquireRequest or a PauseRequest, and reads its other fields into m.
func readGroup(s string, m proto.Message) (checks []Check, err error) {
	err = readRequest(s, m, func(body string) error {
		if len(checks) == limit.MaxLimits {
			return &limit.InputError{Field: "checks", Problem: fmt.Sprintf("has more than %d entries", limit.MaxLimits)}
		}
		var c Check
		_, err := ReadReserve(body, &c)
		checks = append(checks, c)
		return err
	})
	return checks, err
}

// AppendPause appends the fields of a PauseRequest.
func AppendPause(b []byte, checks []limit.Request, d time.Duration) []byte {
	return appendMessage(appendGroup(b, checks), &ringlimitv1.PauseRequest{Duration: durationpb.New(d)})
}

// ReadPause reads a PauseRequest. Its error is a *limit.InputError.
func ReadPause(s string) (checks []Check, d time.Duration, err error) {
	var m ringlimitv1.PauseRequest
	checks, err = readGroup(s, &m)
	d = m.Duration.AsDuration()
	if err == nil && (d < 0 || d > wait.LongestPause) {
		err = &limit.InputError{Field: "duration", Problem: fmt.Sprintf("is %v; it must be from 0 to %v", d, wait.LongestPause)}
	}
	return checks, d, err
}
