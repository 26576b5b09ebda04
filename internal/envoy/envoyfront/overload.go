package envoyfront

import (
	"context"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
)

// admit waits for the call's turn. It sets exactly one of its results.
func (s *Service) admit(ctx context.Context, req *descriptor.Request) (done func(), recalled *descriptor.Response, err error) {
	if resp, ok := s.cfg.Recall(req, false); ok {
		return nil, new(resp), nil
	}
	done, err = s.cfg.Admit(ctx, len(req.Descriptors))
	if !front.IsOverloaded(err) {
		return done, nil, err
	}
	if resp, ok := s.cfg.Recall(req, true); ok {
		return nil, new(resp), nil
	}
	return nil, nil, err
}

// reject answers a call that the node has not decided. After an error, Envoy's failure mode would apply.
// It must neither deny a request in shadow mode, nor allow the flood that has overloaded the node.
func (s *Service) reject(req *descriptor.Request, err error) (*rls.RateLimitResponse, *front.Problem) {
	problem := s.failed(err)
	if req.Shadow {
		return &rls.RateLimitResponse{OverallCode: rls.RateLimitResponse_OK}, nil
	}
	if !problem.Overloaded {
		return nil, problem
	}
	return denial(req, []*core.HeaderValue{{Key: limitheaders.OverloadedHeader, Value: "1"}, {Key: "Retry-After", Value: "1"}}), nil
}

// extendWait gives a call whose start was delayed more time for owners. If Envoy has not sent its timeout,
// the timeout may be the default, which leaves no time to spare.
func extendWait(call context.Context, began time.Time) context.Context {
	if _, has := call.Deadline(); !has {
		return call
	}
	return admission.Extend(call, began, time.Now())
}

// ownersTime returns how long a call may wait for owners. Time in the queue shortens that only if the answer
// would otherwise miss Envoy's timeout.
func (s *Service) ownersTime(call context.Context, began time.Time) time.Duration {
	deadline, has := call.Deadline()
	if !has {
		return s.cfg.Deadline
	}
	spare := max(0, deadline.Sub(began)-s.cfg.Deadline-wayBack)
	overrun := max(0, time.Since(began)-spare)
	usual := max(s.cfg.Deadline-overrun, s.cfg.Deadline/3) // owners always get a chance
	return max(usual, admission.ExtendedWait(call))
}
