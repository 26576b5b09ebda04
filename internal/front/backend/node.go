package backend

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Node is what the HTTP and gRPC servers ask of a node.
type Node interface {
	front.Checker
	ChargeRefunder
	Local
	wait.Acquirer

	// CheckAll checks all requests, and returns when each has its answer. It does not keep
	// reqs. It calls answer exactly once for each index, never concurrently, in any order.
	// v is valid only during the call, and only if err is nil. Requests with the same key are
	// decided in their order. When ctx ends, the requests without an answer get its error.
	CheckAll(ctx context.Context, reqs []limit.Request, answer func(i int, v *limit.Verdict, err error))
	// CheckExplained is like Check, and also returns a JSON list of the rules that were considered and whether each
	// applies. If it cannot explain the request, it charges nothing.
	CheckExplained(ctx context.Context, req limit.Request) (v limit.Verdict, explanation []byte, err error)
	// EachLimits calls each once for every request, in order, with the rules that apply to the
	// request. The slice is valid only during that call. An invalid request has no rules.
	EachLimits(reqs []limit.Request, each func(limits []*algorithm.Rule))

	// Reserve is like Check, but also returns a Hold if the request is allowed and holds quota.
	Reserve(ctx context.Context, req limit.Request) (*limit.Hold, limit.Verdict, error)
	// Keep returns an id by which a caller in another process refers to h, which may be nil. If the hold is neither
	// settled nor renewed within ttl, it is settled with limit.AsHeld.
	Keep(h *limit.Hold, ttl time.Duration) (id string)
	// Settle settles a hold, and waits until the cost is stored. It returns requests.ErrNoHold for an id that
	// no node knows. After any other error it is safe to retry.
	Settle(ctx context.Context, id string, cost int64) error
	// Renew extends holds, and returns the ids that no node knows.
	Renew(ctx context.Context, ids []string, ttl time.Duration) (unknown []string, err error)

	// Usage reports what a client has used of its limits; see ringlimit.Node.Usage.
	Usage(ctx context.Context, req limit.Request) (limit.Usage, error)
	// SearchUsage is like Usage, but searches all counters of the cluster for those that req does not lead to. An
	// operator may ask for that. It costs too much for the reports that programs make for each request.
	SearchUsage(ctx context.Context, req limit.Request) (limit.Usage, error)
	// ResetWith resets a client or descriptors. It searches only if req.Search is set.
	ResetWith(ctx context.Context, req ResetRequest) (limit.ResetResult, error)
}

// Check has n decide a request. The explanation is nil unless explain is set.
func Check(ctx context.Context, n Node, req *limit.Request, explain bool) (v limit.Verdict, explanation []byte, err error) {
	if explain {
		return n.CheckExplained(ctx, *req)
	}
	v, err = n.Check(ctx, *req)
	return v, nil, err
}

// Reserve is like [Check] for [Node.Reserve]. It first explains a peek, so that nothing is held if the request cannot be explained.
func Reserve(ctx context.Context, n Node, req *limit.Request, explain bool) (h *limit.Hold, v limit.Verdict, explanation []byte, err error) {
	if explain {
		peek := *req
		peek.Peek = true
		if _, explanation, err = n.CheckExplained(ctx, peek); err != nil {
			return nil, v, nil, err
		}
	}
	h, v, err = n.Reserve(ctx, *req)
	return h, v, explanation, err
}
