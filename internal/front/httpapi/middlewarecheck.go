package httpapi

import (
	"context"
	"errors"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	queuing "github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/limit"
)

// middlewareCheck is a check that sets "response". It comes from middleware in another process, and gets the
// same decision as it would from Go's middleware.
type middlewareCheck struct {
	checkRequest
	hold *limit.Hold // set after the decision, until the hold is given to the node
}

func newMiddlewareCheck(req *checkRequest) middlewareCheck {
	c := middlewareCheck{checkRequest: *req}
	if c.ttl != 0 {
		c.Holds = new(limit.Holds)
	}
	return c
}

// answerMiddleware decides a single check that sets "response", and leaves the decision in buf.response.
func (s *server) answerMiddleware(ctx context.Context, buf *buffers, req *checkRequest) error {
	c := newMiddlewareCheck(req)
	defer c.release()
	ctx = queuing.FromGateway(ctx)
	v, explanation, err := backend.Check(ctx, s.Checker, &c.Request, c.explain)
	if c.retry(err) {
		v, explanation, err = backend.Check(ctx, s.Checker, &c.Request, c.explain)
	}
	b, err := s.appendMiddlewareDecision(buf.response[:0], &buf.recorder, &c, &v, explanation, err)
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	buf.response = s.keepHold(b, &c)
	return nil
}

// retry reports whether err is about an unknown tier. If so, it removes the tier, and the caller repeats the check.
func (c *middlewareCheck) retry(err error) bool {
	if !gate.DropUnknownTier(&c.Request, err) {
		return false
	}
	if c.Holds != nil {
		c.release()
		c.Holds = new(limit.Holds)
	}
	return true
}

// appendMiddlewareDecision takes the Checker's answer, and appends the decision with its response. If
// there is no decision, it returns b unchanged and the error.
func (s *server) appendMiddlewareDecision(b []byte, recorder *responseRecorder, c *middlewareCheck, v *limit.Verdict, explanation []byte, err error) ([]byte, error) {
	if c.Holds != nil {
		c.hold = gate.HoldIfAllowed(c.Holds, v, err)
		c.Holds = nil
	}
	if input, bad := errors.AsType[*limit.InputError](err); bad && input.Field == "key" && c.Key == "" {
		v, err = s.decideKeyless(&c.Request)
	}
	if err != nil {
		return b, err
	}
	now := s.gate.Now()
	b = appendVerdict(b, v, explanation, now)
	b = appendRuleKinds(b, v) // before record, which clears the delays
	s.record(recorder, v, now)
	return appendResponse(b, recorder), nil
}

// decideKeyless returns the verdict of the lists blocked and exempt. If neither list matches, the
// error leaves the request to the caller's policy for a missing key.
func (s *server) decideKeyless(req *limit.Request) (*limit.Verdict, error) {
	v, listed := s.Checker.CheckLists(*req)
	if !listed {
		return nil, errMissingKey()
	}
	return &v, nil
}

// keepHold gives the check's hold, if any, to the node, and adds its id to the decision at the end of b.
func (s *server) keepHold(b []byte, c *middlewareCheck) []byte {
	if c.hold == nil {
		return b
	}
	id := s.Checker.Keep(c.hold, c.ttl)
	c.hold = nil
	return appendHoldID(b, `,"hold":`, id)
}

// release settles the check's hold with a cost of 0, unless the node has it. The caller never gets an id
// for such a hold, so it will not run the request.
func (c *middlewareCheck) release() {
	if c.Holds != nil {
		c.Holds.Hold().Settle(0)
	}
	c.hold.Settle(0)
}

// middlewareChecks lists the checks of a batch that set "response", by their index in the batch. It is
// empty if there are no such checks.
type middlewareChecks []middlewareCheck

// add adds the check with index i, which must be greater than all earlier indexes.
func (cs *middlewareChecks) add(i int, c middlewareCheck) {
	for len(*cs) < i {
		*cs = append(*cs, middlewareCheck{})
	}
	*cs = append(*cs, c)
}

// at returns the check with index i, or nil if that check does not set "response".
func (cs *middlewareChecks) at(i int) *middlewareCheck {
	if i >= len(*cs) || !(*cs)[i].response {
		return nil
	}
	return &(*cs)[i]
}

// context returns the context in which the batch is decided.
func (cs *middlewareChecks) context(ctx context.Context) context.Context {
	if len(*cs) == 0 {
		return ctx
	}
	return queuing.FromGateway(ctx)
}

// retry is the Retry function of the batch.
func (cs *middlewareChecks) retry(i int, req *limit.Request, err error) bool {
	c := cs.at(i)
	if c == nil || !c.retry(err) {
		return false
	}
	*req = c.Request
	return true
}

// release releases and removes all checks.
func (cs *middlewareChecks) release() {
	for i := range *cs {
		(*cs)[i].release()
	}
	clear(*cs)
	*cs = (*cs)[:0]
}
