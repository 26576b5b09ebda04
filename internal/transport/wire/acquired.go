package wire

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/wait"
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
	m := &ringlimitv1.AcquireResponse{
		Rules: numbers.fresh, Final: a.IsFinal, Ticket: a.Ticket, Width: uint32(a.Width), RetryIn: durationpb.New(a.RetryIn),
		Hold: a.Held.message(), Slots: a.HeldSlots.message(), Owner: a.Verdict.Owner, AtOwner: a.AtOwner,
	}
	if a.Pace.Unit > 0 {
		m.Pace = &ringlimitv1.Pace{Unit: durationpb.New(a.Pace.Unit), Burst: a.Pace.Burst, PerCall: a.Pace.IsPerCall}
	}
	return appendMessage(b, m)
}

func (h AcquiredHold) message() *ringlimitv1.AcquiredHold {
	if h == (AcquiredHold{}) {
		return nil
	}
	return &ringlimitv1.AcquiredHold{Id: h.ID, Number: h.Number}
}

// ReadAcquired reads an AcquireResponse.
func ReadAcquired(s string) (Acquired, error) {
	var m ringlimitv1.AcquireResponse
	if err := readResponse(s, &m); err != nil {
		return Acquired{}, err
	}
	pace := wait.Pace{Unit: m.Pace.GetUnit().AsDuration(), Burst: m.Pace.GetBurst(), IsPerCall: m.Pace.GetPerCall()}
	a := Acquired{
		Answer:    wait.Answer{IsFinal: m.Final, Ticket: m.Ticket, Width: int(m.Width), RetryIn: m.RetryIn.AsDuration(), Pace: pace},
		Held:      AcquiredHold{ID: m.Hold.GetId(), Number: m.Hold.GetNumber()},
		HeldSlots: AcquiredHold{ID: m.Slots.GetId(), Number: m.Slots.GetNumber()},
		AtOwner:   m.AtOwner,
	}
	var rules Rules
	for _, r := range m.Rules {
		if err := rules.add(r); err != nil {
			return Acquired{}, err
		}
	}
	// Verdicts have only one reader, which takes their bytes.
	err := readVerdict(string(appendMessage(nil, m.Verdict)), &a.Verdict, &rules)
	a.Verdict.Owner = m.Owner
	return a, err
}
