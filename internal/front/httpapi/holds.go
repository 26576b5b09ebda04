package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/base/requests"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	reserveFields = plainCheckFields | fieldEstimate | fieldTTL
	settleFields  = fieldHold | fieldCost
	renewFields   = fieldHolds | fieldTTL
)

// Limits on one call of /v1/renew. The body has room for the ids of nodes with the longest names.
const (
	maxRenewed    = 1000
	maxRenewBytes = 256 << 10
)

// holdCall is a call about holds. It leaves the body of its response in buf.response.
type holdCall func(buf *buffers, w http.ResponseWriter, r *http.Request) error

// keeping returns the handler of a call about holds.
func (s *server) keeping(call holdCall) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		buf := s.getBuffers()
		defer s.putBuffers(buf)
		if err := call(buf, w, r); err != nil {
			s.gate.Problem(err).Write(w)
			return
		}
		s.writeJSON(w, http.StatusOK, buf.response)
	}
}

func (s *server) reserve(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	req, err := s.readCheck(buf, w, r, reserveFields)
	if err != nil {
		return err
	}
	var explanation []byte
	if req.explain { // first, and by a peek: what cannot be explained is not held
		peek := req.Request
		peek.Peek = true
		if _, explanation, err = s.Checker.CheckExplained(r.Context(), peek); err != nil {
			return err
		}
	}
	hold, v, err := s.Checker.Reserve(r.Context(), req.Request)
	if err != nil {
		return err
	}
	b := appendVerdict(buf.response[:0], &v, explanation, s.gate.Now())
	if v.Allowed && !req.Peek { // also if nothing is held: the caller settles whatever is admitted, and need not know the rules
		b = appendHoldID(b, s.keep(r.Context(), hold, cmp.Or(req.ttl, requests.DefaultHoldTTL)))
	}
	buf.response = b
	return nil
}

// appendHoldID adds the "hold" field to the decision at the end of b.
func appendHoldID(b []byte, id string) []byte {
	b = append(b[:len(b)-1], `,"hold":`...)
	b, _ = jsontext.AppendQuote(b, id)
	return append(b, '}')
}

// keep returns the id of a hold, or "" if the caller has hung up: it would never learn the id, and leave its slots
// taken for all of ttl.
func (s *server) keep(ctx context.Context, hold *limit.Hold, ttl time.Duration) string {
	if ctx.Err() != nil {
		hold.Settle(0)
		return ""
	}
	return s.Checker.Keep(hold, ttl)
}

func (s *server) settle(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	id, cost := "", int64(limit.AsHeld)
	_, err := buf.readFields(w, r, maxCheckBytes, settleFields, func(f fieldSet) (err error) {
		if f == fieldHold {
			id, err = buf.decoder.string("hold")
		} else {
			cost, err = buf.decoder.integer("cost", 0, limit.MaxCost)
		}
		return err
	})
	if err != nil {
		return err
	}
	if id == "" {
		return &limit.InputError{Field: "hold", Problem: "is missing or empty; it must be the id that /v1/reserve or a check returned"}
	}
	buf.response = append(buf.response[:0], `{"settled":true}`...)
	return askAgain(s.Checker.Settle(r.Context(), id, cost))
}

func (s *server) renew(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	var ids []string
	ttl := requests.DefaultHoldTTL
	seen, err := buf.readFields(w, r, maxRenewBytes, renewFields, func(f fieldSet) (err error) {
		if f == fieldHolds {
			ids, err = buf.decoder.strings("holds", maxRenewed)
		} else {
			ttl, err = buf.decoder.ttl()
		}
		return err
	})
	if err != nil {
		return err
	}
	if seen&fieldHolds == 0 {
		return &limit.InputError{Field: "holds", Problem: "is missing; it must list ids that /v1/reserve or a check returned"}
	}
	unknown, err := s.Checker.Renew(r.Context(), ids, ttl)
	if err != nil {
		return askAgain(err)
	}
	buf.response, err = json.Marshal(map[string][]string{"unknown": unknown})
	return err
}

// askAgain words the error of a node that could not ask another node. It returns others as they are.
func askAgain(err error) error {
	if _, worded := errors.AsType[*front.Problem](err); worded || err == nil || respond.ProblemOf(err).Status != http.StatusServiceUnavailable {
		return err
	}
	return front.NewProblem(http.StatusServiceUnavailable, "", "a node that has the hold or its counter did not answer; it is safe to retry the call")
}

// readFields reads a body that is one object with some of these fields, and returns those that it has.
func (buf *buffers) readFields(w http.ResponseWriter, r *http.Request, bound int64, fields fieldSet, value func(fieldSet) error) (fieldSet, error) {
	if err := buf.readBody(w, r, bound); err != nil {
		return 0, err
	}
	seen, err := buf.decoder.fields("body", fields, value)
	if err != nil {
		return 0, err
	}
	return seen, buf.decoder.end()
}

// strings reads a list with at most that many strings.
func (d *decoder) strings(name string, most int) (list []string, err error) {
	if d.json.PeekKind() != '[' {
		return nil, d.notList(name)
	}
	if _, err := d.json.ReadToken(); err != nil {
		return nil, errSyntax(err)
	}
	for d.json.PeekKind() != ']' {
		text, err := d.string(fmt.Sprintf("%s[%d]", name, len(list)))
		if err != nil {
			return nil, err
		}
		list = append(list, text)
		if len(list) > most {
			return nil, &limit.InputError{Field: name, Problem: fmt.Sprintf("has too many entries; at most %d are allowed", most)}
		}
	}
	if _, err := d.json.ReadToken(); err != nil {
		return nil, errSyntax(err)
	}
	return list, nil
}
