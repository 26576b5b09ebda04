package httpapi

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// waitingFields are the fields of a check that a waiter wants, or that is paused.
const waitingFields = requestFields | fieldPeek | fieldEstimate

// acquireRequest is the body of POST /v1/acquire. Each waiter is decoded alone, so that it cannot spoil the others.
type acquireRequest struct {
	Open    bool    `json:"open"`
	Waiters rawList `json:"waiters"`
}

type waiterRequest struct {
	Checks    rawList `json:"checks"`
	Cost      *int64  `json:"cost"`
	Hold      bool    `json:"hold"`
	SplitHold bool    `json:"split_hold"`
	TTLS      *int64  `json:"ttl_s"`
	Priority  int32   `json:"priority"`
	MaxWaitMS *int64  `json:"max_wait_ms"`
	FallBack  bool    `json:"fall_back"`
	Ticket    string  `json:"ticket"`
}

// waiterResponse has the fields that follow the verdict of a waiter.
type waiterResponse struct {
	Final     bool         `json:"final,omitzero"`
	Ticket    string       `json:"ticket,omitzero"`
	Width     int          `json:"width"`
	RetryInMS int64        `json:"retry_in_ms"`
	Pace      paceResponse `json:"pace,omitzero"`
}

type paceResponse struct {
	UnitMS  float64 `json:"unit_ms"` // a token often takes less than a millisecond
	Burst   int64   `json:"burst"`
	PerCall bool    `json:"per_call,omitzero"`
}

// pauseRequest is the body of POST /v1/pause.
type pauseRequest struct {
	Checks     rawList `json:"checks"`
	DurationMS *int64  `json:"duration_ms"`
}

func (s *server) acquire(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	var body acquireRequest
	err := buf.readEnvelope(w, r, maxChecksBytes, &body)
	switch {
	case err != nil:
		return err
	case body.Waiters == nil:
		return errMissingList("waiters")
	case body.Open && len(body.Waiters) > 1:
		return &limit.InputError{Field: "open", Problem: "needs exactly one waiter; send each open request alone"}
	}
	entries := make([]entry, len(body.Waiters))
	for i, raw := range body.Waiters {
		waiter, ttl, err := s.readWaiter(buf, raw)
		waiter.IsOpen = body.Open && buf.decoder.body.Len() <= requests.MaxOpenBytes
		entries[i] = entry{err, func(ctx context.Context) result { return s.decideWaiter(ctx, waiter, ttl) }}
	}
	s.answerAll(r.Context(), buf, w, entries)
	return nil
}

// readWaiter also returns for how long the waiter's hold is to be kept.
func (s *server) readWaiter(buf *buffers, raw jsontext.Value) (waiter wait.Waiter, ttl time.Duration, err error) {
	var body waiterRequest
	if err := unmarshal("waiter", raw, &body); err != nil {
		return waiter, 0, err
	}
	waiter = wait.Waiter{Holds: body.Hold, SplitsHold: body.SplitHold, Priority: int(body.Priority), FallsBack: body.FallBack, Ticket: body.Ticket}
	if body.MaxWaitMS != nil {
		waiter.MaxWait = requests.MaxWait(millis(*body.MaxWaitMS))
	}
	if body.Cost != nil {
		if err := checkRange("cost", *body.Cost, 0, limit.MaxCost); err != nil {
			return waiter, 0, err
		}
		waiter.Cost = free.Encode(*body.Cost)
	}
	ttl, err = holdTTL(body.TTLS)
	if err != nil {
		return waiter, 0, err
	}
	waiter.Checks, err = s.readWaitingChecks(buf, body.Checks)
	return waiter, ttl, err
}

func (s *server) readWaitingChecks(buf *buffers, list rawList) ([]limit.Request, error) {
	if len(list) == 0 {
		return nil, errMissingList("checks")
	}
	reqs := make([]limit.Request, len(list))
	for i, raw := range list {
		buf.item.reset(raw, string(raw))
		req, err := buf.item.check("check", waitingFields)
		if err != nil {
			return nil, err
		}
		requests.MaskIP(&req.Request, s.gate.Identity.Network(req.IP))
		reqs[i] = req.Request
	}
	return reqs, nil
}

func (s *server) decideWaiter(ctx context.Context, waiter wait.Waiter, ttl time.Duration) result {
	answer, err := s.Checker.Acquire(ctx, waiter)
	if err != nil {
		return result{err: err}
	}
	decided := result{json: appendAnswer(nil, &answer, s.gate.Now()), hold: answer.Hold, slots: answer.Slots, ttl: ttl}
	decided.needsID = answer.Verdict.Allowed && waiter.Holds && !waiter.SplitsHold
	return decided
}

// appendAnswer appends one object with the fields of the verdict and those of waiterResponse.
func appendAnswer(b []byte, a *wait.Answer, now time.Time) []byte {
	response := waiterResponse{Final: a.IsFinal, Ticket: a.Ticket, Width: a.Width, RetryInMS: limitheaders.WholeMillis(a.RetryIn)}
	if a.Pace.Unit > 0 {
		response.Pace = paceResponse{float64(a.Pace.Unit) / float64(time.Millisecond), a.Pace.Burst, a.Pace.IsPerCall}
	}
	fields, _ := json.Marshal(response, jsontext.AllowInvalidUTF8(true))
	b = appendVerdict(b, &a.Verdict, nil, now)
	b[len(b)-1] = ','
	return append(b, fields[1:]...)
}

func (s *server) pause(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	var body pauseRequest
	if err := buf.readEnvelope(w, r, maxCheckBytes, &body); err != nil {
		return err
	}
	reqs, err := s.readWaitingChecks(buf, body.Checks)
	if err != nil {
		return err
	}
	if body.DurationMS == nil {
		return &limit.InputError{Field: "duration_ms", Problem: "is missing; it must say how long the pause lasts"}
	}
	if err := checkRange("duration_ms", *body.DurationMS, 0, wait.LongestPause.Milliseconds()); err != nil {
		return err
	}
	buf.response = append(buf.response[:0], `{"paused":true}`...)
	return askAgain(s.Checker.Pause(r.Context(), reqs, millis(*body.DurationMS)))
}

// millis returns so many milliseconds, or the nearest duration that is not negative.
func millis(n int64) time.Duration {
	return time.Duration(min(max(n, 0), math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}

func checkRange(field string, n, least, most int64) error {
	if n < least || n > most {
		return &limit.InputError{Field: field, Problem: fmt.Sprintf("is %d; it must be a plain integer from %d to %d", n, least, most)}
	}
	return nil
}
