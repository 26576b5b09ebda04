// Package envoyfront is internal machinery that serves Envoy's global rate limit protocol,
// envoy.service.ratelimit.v3, and answers as Envoy's own service does. docs/reference/envoy.md lists the
// differences.
//
//	grpc.go      reads a call
//	limits.go    rejects a call that is too large to decode
//	escape.go    repairs values that are not UTF-8
//	service.go   passes a call to the node, with a deadline
//	overload.go  queues a call, and answers it if the node is overloaded
//	response.go  converts the decision to Envoy's response
//	headers.go   adds headers
//	debuglog.go  logs each descriptor at debug level
//	metadata.go  adds dynamic metadata
//	hold.go      returns a hold's id, or ends a hold whose response is too late
//	http.go      serves the same call as JSON
package envoyfront

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/envoy/stats"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/logging/logonce"
	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
)

// Checker decides requests. A *ringlimit.Node implements it.
type Checker interface {
	CheckDescriptors(ctx context.Context, req *descriptor.Request) (descriptor.Response, error)
}

// HealthName is the service name under which Envoy's service reports its health through
// grpc.health.v1.
const HealthName = "ratelimit"

// DefaultDeadline is short enough for an on_failure decision to reach Envoy before Envoy's 20 ms
// timeout.
const DefaultDeadline = 12 * time.Millisecond

// Config configures [New]. Only Checker is required.
type Config struct {
	Checker Checker
	// Deadline is how long a call waits for owners before on_failure decides it. Zero means
	// DefaultDeadline.
	Deadline time.Duration
	// Allow returns an error if the caller of a gRPC call lacks the needed permission. If it is nil,
	// every caller is allowed.
	Allow func(ctx context.Context, needed access.Right) error
	// Admit, if not nil, may delay or reject a call before its Deadline begins. The service calls done
	// when the call is decided. Calls that refund or settle something skip Admit. If
	// [front.IsOverloaded] is true for the error, the call is answered with OVER_LIMIT.
	Admit func(ctx context.Context, descriptors int) (done func(), err error)
	// Recall, if not nil, may answer a call from what the node already knows. It is called before Admit,
	// and again with shed set if Admit reports overload.
	Recall func(req *descriptor.Request, shed bool) (resp descriptor.Response, ok bool)

	Shadow    bool                 // let no limit deny a request; the statuses still show each limit's decision
	Quota     bool                 // see descriptor.Request
	Overdraft descriptor.Overdraft // see descriptor.Request
	Headers   *Headers             // headers for Envoy to add to its response; nil: none
	Metadata  bool                 // return the request, and the metadata of the limits that it passed, as dynamic metadata
	// Uncharged makes a denied call report the actual remaining quota of the limits that it did not
	// charge. Otherwise the call reports what would remain if it had been allowed, as Envoy's service
	// does.
	Uncharged bool

	CalendarMonth  bool     // see descriptor.Request
	QuotaGroups    bool     // see descriptor.Request; also adds passedBackends to the metadata
	RequestHeaders *Headers // headers for Envoy to add to the request that it forwards; nil: none
	PerUnitHeaders bool     // add response headers for each unit of time, such as RateLimit-Remaining-Minutes
	// MaxRetryWait, if positive, adds the response header X-Should-Retry: false to a denial whose wait
	// is longer, or for which waiting does not help. See [limitheaders.ShouldRetry].
	MaxRetryWait time.Duration

	Stats  *stats.Stats // nil: statistics are not exported
	Logger *slog.Logger // nil: nothing is logged
}

// Service answers Envoy's calls. It is safe for concurrent use.
type Service struct {
	rls.UnimplementedRateLimitServiceServer
	cfg    Config
	logged logonce.Lines
}

// New returns a Service. It starts no goroutines.
func New(cfg Config) *Service {
	cfg.Deadline = cmp.Or(cfg.Deadline, DefaultDeadline)
	cfg.Logger = logqueue.WrapUnflushed(cfg.Logger)
	if cfg.Stats == nil {
		cfg.Stats = stats.New(stats.DefaultNear)
	}
	if cfg.Allow == nil {
		cfg.Allow = func(context.Context, access.Right) error { return nil }
	}
	if cfg.Recall == nil {
		cfg.Recall = func(*descriptor.Request, bool) (descriptor.Response, bool) { return descriptor.Response{}, false }
	}
	return &Service{cfg: cfg}
}

// ShouldRateLimit implements the protocol.
func (s *Service) ShouldRateLimit(ctx context.Context, in *rls.RateLimitRequest) (*rls.RateLimitResponse, error) {
	began := time.Now()
	out, problem := s.answer(ctx, began, in, s.cfg.Allow)
	s.cfg.Stats.Called(time.Since(began))
	if problem != nil {
		return nil, grpcError(problem)
	}
	return out, nil
}

func grpcError(problem *front.Problem) error {
	return status.Error(cmp.Or(grpcCodes[problem.Status], codes.Unknown), problem.Detail)
}

// grpcCodes are by HTTP status. A bad request is Unknown, as with Envoy's service.
var grpcCodes = map[int]codes.Code{
	http.StatusUnauthorized:       codes.Unauthenticated,
	http.StatusForbidden:          codes.PermissionDenied,
	http.StatusServiceUnavailable: codes.Unavailable,
}

func (s *Service) answer(ctx context.Context, began time.Time, in *rls.RateLimitRequest, allow func(context.Context, access.Right) error) (*rls.RateLimitResponse, *front.Problem) {
	req := s.request(in)
	err := allow(ctx, access.Check)
	refunds := slices.ContainsFunc(req.Descriptors, func(d descriptor.Descriptor) bool { return d.Negative })
	if err == nil && refunds {
		err = allow(ctx, access.Refund)
	}
	if err != nil {
		return nil, s.failed(err)
	}
	if s.cfg.Admit != nil && !refunds && len(req.Settlements()) == 0 {
		done, recalled, err := s.admit(ctx, req)
		if err != nil {
			return s.reject(req, err)
		}
		if recalled != nil {
			return s.decided(ctx, in, req, recalled), nil
		}
		defer done()
		ctx = extendWait(ctx, began)
	}
	asking, cancel := context.WithTimeout(ctx, s.ownersTime(ctx, began))
	defer cancel()
	resp, err := s.cfg.Checker.CheckDescriptors(asking, req)
	if resp.Hold != "" && tooLate(ctx, began) {
		refusal := s.abandon(asking, req.Domain, resp.Hold)
		if !onlyShadowsHold(&resp) {
			return s.reject(req, refusal)
		}
		resp.Hold = ""
	}
	if err != nil {
		return nil, s.failed(err)
	}
	return s.decided(ctx, in, req, &resp), nil
}

// decided records a decision, and returns its response.
func (s *Service) decided(ctx context.Context, in *rls.RateLimitRequest, req *descriptor.Request, resp *descriptor.Response) *rls.RateLimitResponse {
	if resp.UnknownDomain {
		s.warn("Envoy sent a domain that has no limits; its requests are allowed", "domain", fmt.Sprintf("%.128s", req.Domain))
	}
	s.cfg.Stats.Decided(req, resp)
	out := s.response(in, req, resp)
	if s.cfg.Logger.Enabled(ctx, slog.LevelDebug) {
		s.logDescriptors(req, resp, out)
	}
	return out
}

// failed tells the operator, too: Envoy lets such a request pass, and says nothing.
func (s *Service) failed(err error) *front.Problem {
	problem := respond.ProblemOf(err)
	s.cfg.Stats.Failed()
	s.warn("a call from Envoy failed", "error", problem.Detail)
	return problem
}

func (s *Service) warn(message, key, value string) {
	if s.logged.IsNew(key+value, time.Now()) {
		s.cfg.Logger.Warn(message, key, value)
	}
}

func (s *Service) request(in *rls.RateLimitRequest) *descriptor.Request {
	req := &descriptor.Request{
		Domain: in.Domain, Descriptors: make([]descriptor.Descriptor, len(in.Descriptors)),
		Shadow: s.cfg.Shadow, Quota: s.cfg.Quota, Overdraft: s.cfg.Overdraft,
		CalendarMonth: s.cfg.CalendarMonth, QuotaGroups: s.cfg.QuotaGroups,
	}
	for i, from := range in.Descriptors {
		d := &req.Descriptors[i]
		d.Pairs = make([]descriptor.Pair, len(from.GetEntries()))
		for k, e := range from.GetEntries() {
			d.Pairs[k] = descriptor.Pair{Key: e.GetKey(), Value: e.GetValue()}
		}
		d.Hits, d.Negative = uint64(max(in.HitsAddend, 1)), from.GetIsNegativeHits()
		if own := from.GetHitsAddend(); own != nil {
			d.Hits, d.OwnHits = own.Value, true
		}
		if l := from.GetLimit(); l != nil {
			unit := rls.RateLimitResponse_RateLimit_Unit(l.Unit) // it has the same numbers, and the week
			d.Override = &descriptor.Rate{Requests: l.RequestsPerUnit, Unit: descriptor.Unit(strings.ToLower(unit.String())), Multiplier: l.UnitMultiplier.GetValue()}
		}
	}
	return req
}
