// Package respond turns verdicts and errors into the bodies of responses, for all servers.
package respond

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// ProblemOf returns the response for an error from a [front.Checker]:
//
//   - a *Problem is returned unchanged
//   - 400 for a *[limit.InputError]
//   - 404 for [requests.ErrNoHold]
//   - 424 for a *[limit.RefundError], because clients do not retry after that status
//   - 503 with Overloaded set if [front.IsOverloaded] is true
//   - 503 if the context ended, or if [requests.IsUnavailable] is true
//   - 500 for any other error, without its text, which may contain internal details
func ProblemOf(err error) *front.Problem {
	if problem, ok := errors.AsType[*front.Problem](err); ok {
		return problem
	}
	var input *limit.InputError
	var refund *limit.RefundError
	switch {
	case errors.As(err, &input):
		return front.NewProblem(http.StatusBadRequest, input.Field, input.Error())
	case errors.Is(err, requests.ErrNoHold):
		return front.NewProblem(http.StatusNotFound, "hold", "hold: is unknown because it has ended or its node has crashed; this call counted nothing")
	case errors.As(err, &refund):
		return front.NewProblem(http.StatusFailedDependency, "", fmt.Sprintf(
			"the cost was refunded to %d of %d limits, and the other refunds may be lost; do not retry, because some limits would be refunded twice",
			refund.Returned, refund.Of))
	case front.IsOverloaded(err):
		return NewOverloadProblem("the rate limiter is too busy to decide the request")
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return front.NewProblem(http.StatusServiceUnavailable, "", "the request ended before it was decided")
	case requests.IsUnavailable(err):
		return front.NewProblem(http.StatusServiceUnavailable, "", "no node could be reached to decide the request")
	}
	return front.NewProblem(http.StatusInternalServerError, "", "the request could not be decided")
}

// BadRequestIfUnidentified returns p, unless p.Unidentified is set. It then returns a problem with status 400, and removes
// the headers of the denial from h. A gateway that loses its clients' keys or addresses then does not tell them that
// their quota is used up.
func BadRequestIfUnidentified(p *front.Problem, h http.Header) *front.Problem {
	if p.Unidentified == "" {
		return p
	}
	maps.DeleteFunc(h, func(name string, _ []string) bool { return limitheaders.Includes(name) || name == "Retry-After" })
	return front.NewProblem(http.StatusBadRequest, "", p.Unidentified)
}

// NewOverloadProblem returns a problem with status 503 for which [front.IsOverloaded] is true.
func NewOverloadProblem(detail string) *front.Problem {
	p := front.NewProblem(http.StatusServiceUnavailable, "", detail)
	p.Overloaded = true
	return p
}

// ForGateway returns the response for a gateway. Overload gets status 429 there, because a gateway takes
// 503 for an outage, and may fail open. Other problems are returned unchanged.
func ForGateway(p *front.Problem) *front.Problem {
	if !p.Overloaded {
		return p
	}
	refusal := *p
	refusal.Status = http.StatusTooManyRequests
	refusal.Title = http.StatusText(refusal.Status)
	return &refusal
}

// RefundFailure returns the error of a refund, which may be nil, as a client should get it. An unknown error means
// that the refund was not sent because the node is about to stop, so it gets status 503 instead of 500.
func RefundFailure(err error) error {
	if err != nil && ProblemOf(err).Status == http.StatusInternalServerError {
		return front.NewProblem(http.StatusServiceUnavailable, "", "the refund was not sent")
	}
	return err
}
