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
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

const reserveFields = plainCheckFields | fieldEstimate | fieldTTL

// maxRenewBytes has room for a full list with the ids of nodes that have the longest names.
const maxRenewBytes = 256 << 10

type settleRequest struct {
	Hold string `json:"hold"`
	Cost *int64 `json:"cost"`
}

type renewRequest struct {
	Holds rawList `json:"holds"`
	TTLS  *int64  `json:"ttl_s"`
}

func (s *server) reserve(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	req, err := s.readCheck(buf, w, r, reserveFields)
	if err != nil {
		return err
	}
	reserved := s.decideReserve(r.Context(), &req, buf.response[:0])
	if reserved.err != nil {
		return reserved.err
	}
	buf.response = s.handOut(r.Context(), &reserved)
	return nil
}

// decideReserve appends the JSON of its result to b.
func (s *server) decideReserve(ctx context.Context, req *checkRequest, b []byte) result {
	hold, v, explanation, err := backend.Reserve(ctx, s.Checker, &req.Request, req.explain)
	if err != nil {
		return result{err: err}
	}
	return result{
		json:    appendVerdict(b, &v, explanation, s.gate.Now()),
		hold:    hold,
		ttl:     cmp.Or(req.ttl, requests.DefaultHoldTTL),
		needsID: v.Allowed && !req.Peek,
	}
}

func (s *server) reserves(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	var entries []entry
	explained := 0
	err := buf.readList(w, r, "reserves", func() {
		req, err := buf.item.check("reserve", reserveFields)
		requests.MaskIP(&req.Request, s.gate.Identity.Network(req.IP))
		if err == nil && req.explain {
			explained++
			err = cmp.Or(s.mayExplain(r), backend.LimitExplained(explained))
		}
		entries = append(entries, entry{err, func(ctx context.Context) result { return s.decideReserve(ctx, &req, nil) }})
	})
	if err != nil {
		return err
	}
	s.answerAll(r.Context(), buf, w, entries)
	return nil
}

// appendHoldID adds a field with the id of a hold to the decision at the end of b.
func appendHoldID(b []byte, prefix, id string) []byte {
	b = append(b[:len(b)-1], prefix...)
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

const settledJSON = `{"settled":true}`

func (s *server) settle(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	if err := buf.readBody(w, r, maxCheckBytes); err != nil {
		return err
	}
	id, cost, err := readSettlement("body", buf.decoder.body.Bytes())
	if err != nil {
		return err
	}
	buf.response = append(buf.response[:0], settledJSON...)
	return askAgain(s.Checker.Settle(r.Context(), id, cost))
}

// settlesTime is how long a batch waits for its settlements. One of them can take a second if a node hangs. The caller
// would then give up on all.
const settlesTime = 500 * time.Millisecond

func (s *server) settles(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	var entries []entry
	err := buf.readList(w, r, "settles", func() {
		id, cost, err := readSettlement("settle", buf.item.body.Bytes())
		entries = append(entries, entry{err, func(ctx context.Context) result {
			return result{json: []byte(settledJSON), err: askAgain(s.Checker.Settle(ctx, id, cost))}
		}})
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), settlesTime)
	defer cancel()
	s.answerAll(ctx, buf, w, entries)
	return nil
}

// readSettlement returns the hold to settle, and its cost. what names the object in errors.
func readSettlement(what string, text []byte) (id string, cost int64, err error) {
	var body settleRequest
	err = unmarshal(what, text, &body)
	switch {
	case err != nil:
		return "", 0, err
	case body.Hold == "":
		return "", 0, &limit.InputError{Field: "hold", Problem: "is missing or empty; it must be the id that /v1/reserve or a check returned"}
	case body.Cost == nil:
		return body.Hold, limit.AsHeld, nil
	}
	return body.Hold, *body.Cost, checkRange("cost", *body.Cost, 0, limit.MaxCost)
}

func (s *server) renew(buf *buffers, w http.ResponseWriter, r *http.Request) error {
	var body renewRequest
	if err := buf.readEnvelope(w, r, maxRenewBytes, &body); err != nil {
		return err
	}
	if body.Holds == nil {
		return &limit.InputError{Field: "holds", Problem: "is missing; it must list ids that /v1/reserve or a check returned"}
	}
	ids := make([]string, len(body.Holds))
	for i, raw := range body.Holds {
		if raw.Kind() != jsontext.KindString || json.Unmarshal(raw, &ids[i]) != nil {
			return errWrongKind(fmt.Sprintf("holds[%d]", i), raw)
		}
	}
	ttl, err := holdTTL(body.TTLS)
	if err != nil {
		return err
	}
	unknown, err := s.Checker.Renew(r.Context(), ids, ttl)
	if err != nil {
		return askAgain(err)
	}
	buf.response, err = json.Marshal(map[string][]string{"unknown": unknown})
	return err
}

// holdTTL returns what ttl_s stands for, or the default if it is absent.
func holdTTL(seconds *int64) (time.Duration, error) {
	if seconds == nil {
		return requests.DefaultHoldTTL, nil
	}
	return time.Duration(*seconds) * time.Second, checkRange("ttl_s", *seconds, 1, int64(requests.MaxHoldTTL/time.Second))
}

// askAgain words the error of a node that could not ask another node. It returns others as they are.
func askAgain(err error) error {
	if _, worded := errors.AsType[*front.Problem](err); worded || err == nil || respond.ProblemOf(err).Status != http.StatusServiceUnavailable {
		return err
	}
	return front.NewProblem(http.StatusServiceUnavailable, "", "a node that has the hold or its counter did not answer; it is safe to retry the call")
}
