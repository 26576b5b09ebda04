package limiter

import (
	"context"
	"net/http"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/front/nested"
)

// ReportCost reports the real cost of an incoming HTTP request or gRPC call, for limits with an [Estimate]. The context
// must be the handler's, or be derived from it. Without such a call, the request costs what it held.
//
//	answer := generate(r)
//	limiter.ReportCost(r.Context(), answer.Tokens)
//
// n is the total cost, so the last call before the handler returns wins. ReportCost does nothing if n is negative or the
// request holds nothing. It may be called from any goroutine.
func ReportCost(ctx context.Context, n int64) { nested.ReportCost(ctx, n) }

// Spent reports the real cost of a request that went through [Group.Transport], for the policies with an [Estimate].
//
//	err = json.NewDecoder(response.Body).Decode(&answer)
//	limiter.Spent(response, answer.Tokens)
//
// n is the total cost. While you read the body, a later report replaces an earlier one. After the body has ended or has been
// closed, the first report is final. A request without a report within 10 seconds of that end costs what it held.
//
// Spent does nothing if n is negative or the request holds nothing. If a library hides the response, use [WithSpent].
// The handler of an incoming request reports its cost with [ReportCost] instead.
func Spent(response *http.Response, n int64) {
	if response != nil {
		reportFor(response.Request, n)
	}
}

// WithSpent is like [Spent] for a library that hides its responses. Make one call of the library with the returned context,
// and then pass the call's real cost to the returned function. If the library has repeated its request, the cost is that of
// the latest attempt with a response.
//
//	ctx, spent := limiter.WithSpent(ctx)
//	answer, err := client.Chat.Completions.New(ctx, params)
//	if err != nil {
//		return err
//	}
//	spent(answer.Usage.TotalTokens)
func WithSpent(ctx context.Context) (_ context.Context, report func(n int64)) {
	latest := new(atomic.Pointer[http.Request])
	return context.WithValue(ctx, latestAnsweredKey{}, latest), func(n int64) { reportFor(latest.Load(), n) }
}

type latestAnsweredKey struct{}

// noteAnswer tells [WithSpent] of a response.
func noteAnswer(ctx context.Context, response *http.Response) {
	if latest, ok := ctx.Value(latestAnsweredKey{}).(*atomic.Pointer[http.Request]); ok {
		latest.Store(response.Request)
	}
}

// reportFor reports to all transports that a request has passed. sent is the Request of its response, or nil.
func reportFor(sent *http.Request, n int64) {
	if n < 0 || sent == nil {
		return
	}
	for a := attemptOf(sent.Context()); a != nil; a = a.outer {
		if a.sent.Load() == sent {
			a.report(n)
		}
	}
}
