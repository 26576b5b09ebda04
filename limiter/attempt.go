package limiter

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// reportWithin is how long after the end of a response its units stay held for a report of the real cost. They are not settled
// and then corrected, because a refund could free the units of other calls, and a further charge could be denied.
const reportWithin = 10 * time.Second

// An attempt is a request that a transport has let pass.
type attempt struct {
	slots, units *limit.Hold // either may be nil
	answerTimes  *answerTimes

	// outer belongs to a transport further out, or to another request whose context this request uses.
	outer     *attempt
	sent      atomic.Pointer[http.Request] // the Request of the response; nil until there is a response
	isRefused atomic.Bool                  // a transport further in has not let the request pass

	began    time.Time
	deadline time.Time // zero: none
	isAnswer bool      // the response is of the kind that takes the provider's usual time

	mu       sync.Mutex
	cost     int64
	hasEnded bool        // the provider has nothing more to send
	isRead   bool        // the caller knows that
	expiry   *time.Timer // settles the units
}

type attemptKey struct{}

func attemptOf(ctx context.Context) *attempt {
	a, _ := ctx.Value(attemptKey{}).(*attempt)
	return a
}

// noteRefusal tells the transports further out that a request is not sent.
func noteRefusal(ctx context.Context) {
	for a := attemptOf(ctx); a != nil; a = a.outer {
		a.isRefused.Store(true)
	}
}

// send sends the request. It calls inspect before it frees anything.
func (a *attempt) send(base http.RoundTripper, r *http.Request, inspect func(*http.Response)) (response *http.Response, err error) {
	ctx := r.Context()
	a.outer = attemptOf(ctx)
	a.cost = limit.AsHeld
	a.began = time.Now()
	a.deadline, _ = ctx.Deadline()
	r = r.WithContext(context.WithValue(ctx, attemptKey{}, a))
	defer func() { // also after a panic
		if response == nil || err != nil {
			a.fail()
			return
		}
		response.Request = cmp.Or(response.Request, r) // for Spent
		noteAnswer(ctx, response)
		inspect(response)
		a.follow(response)
	}()
	return base.RoundTrip(r)
}

// fail ends an attempt without a response.
func (a *attempt) fail() {
	if a.isRefused.Load() {
		a.cost = 0
	}
	a.units.Settle(a.cost)
	a.units = nil
	a.end()
}

// follow makes the attempt end with the body of its response.
func (a *attempt) follow(response *http.Response) {
	a.sent.Store(response.Request)
	a.isAnswer = response.StatusCode >= http.StatusOK && response.StatusCode < http.StatusMultipleChoices
	if response.StatusCode == http.StatusTooManyRequests {
		a.report(0)
	}
	if response.Body == nil || response.Body == http.NoBody {
		a.close()
		return
	}
	response.Body = newAttemptBody(response.Body, a)
}

// end frees the slots. Only its first call has an effect.
func (a *attempt) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.hasEnded {
		return
	}
	a.hasEnded = true
	a.slots.Settle(limit.AsHeld)
	if a.units != nil {
		a.expiry = time.AfterFunc(reportWithin, a.expire)
	}
	now := time.Now()
	hasTimedOut := !a.deadline.IsZero() && !now.Before(a.deadline)
	if (a.isAnswer || hasTimedOut) && !a.isRefused.Load() {
		a.answerTimes.add(now.Sub(a.began), hasTimedOut)
	}
}

// noteRead ends the attempt, and makes the next report final.
func (a *attempt) noteRead() {
	a.end()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.isRead = true
}

// close is like noteRead, and also makes an earlier report final.
func (a *attempt) close() {
	a.noteRead()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.cost != limit.AsHeld {
		a.settle()
	}
}

func (a *attempt) report(cost int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.cost = cost
	if a.isRead {
		a.settle()
	}
}

func (a *attempt) expire() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.settle()
}

// settle requires the lock, and an attempt that has ended.
func (a *attempt) settle() {
	if a.units != nil {
		a.expiry.Stop()
		a.units.Settle(a.cost)
	}
}
