package limiter

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

func TestThreeProcessesShareALimitFairlyWithFewChecks(t *testing.T) {
	const perSecond, seconds = 100, 30
	for algorithm, leastPercent := range map[limit.Algorithm]int64{limit.SlidingWindow: 90, limit.FixedWindow: 97, limit.TokenBucket: 97, limit.LeakyBucket: 97} {
		bubble.Test(t, func(t *testing.T) {
			checker := distantNode(t)
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(seconds*time.Second, cancel)
			var calls [3]atomic.Int64
			var all sync.WaitGroup
			for process := range calls {
				p := New(checker).Policy("api", perSecond, time.Second, Algorithm(algorithm))
				for range 1000 {
					all.Go(func() {
						for ctx.Err() == nil && p.Wait(ctx, "key") == nil {
							calls[process].Add(1)
						}
					})
				}
			}
			<-ctx.Done()
			checks := checker.requests.Load()
			all.Wait()
			shares := []int64{calls[0].Load(), calls[1].Load(), calls[2].Load()}
			total := shares[0] + shares[1] + shares[2]
			if total < seconds*perSecond*leastPercent/100 || total > (seconds+1)*perSecond || checks > 3*total || slices.Min(shares) < total/5 {
				t.Errorf("%v: the processes have made %v calls with %d checks", algorithm, shares, checks)
			}
		})
	}
}

func TestCallersThatGiveUpDoNotMakeTheLineTooLongForOthers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := New(distantNode(t)).Policy("api", 10, time.Second)
		hasty, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		var all sync.WaitGroup
		var served atomic.Int64
		for range 200 {
			all.Go(func() {
				if p.Wait(hasty, "key") == nil {
					served.Add(1)
				}
			})
			synctest.Wait()
		}
		patient, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		expect(t, "the caller that has enough time", p.Wait(patient, "key"), nil)
		all.Wait()
		expect(t, "the hasty callers that are served", served.Load(), 20)
	})
}

// A countingContext counts how often its deadline is read.
type countingContext struct {
	context.Context
	reads atomic.Int64
}

func (c *countingContext) Deadline() (time.Time, bool) {
	c.reads.Add(1)
	return c.Context.Deadline()
}

func TestLateCallersDoNotEachGoThroughALongLine(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const callers = 3000
		p := New(nodeWith(t, nil)).Policy("api", 100, time.Second)
		limited, cancel := context.WithTimeout(t.Context(), 9500*time.Millisecond)
		defer cancel()
		ctx := &countingContext{Context: limited}
		var all sync.WaitGroup
		var served, dropped atomic.Int64
		for range callers {
			all.Go(func() {
				if p.Wait(ctx, "key") == nil {
					served.Add(1)
				} else {
					dropped.Add(1)
				}
			})
			synctest.Wait()
		}
		time.Sleep(100 * time.Millisecond)
		expect(t, "the callers that give up at once", dropped.Load(), 1950) // a pace cannot tell that half a window serves nobody
		all.Wait()
		expect(t, "the callers that are served", served.Load(), 1000)
		if reads := ctx.reads.Load(); reads > 20*callers {
			t.Errorf("%d callers have read their deadlines %d times", callers, reads)
		}
	})
}

func TestDenialOfACanceledCallerDropsNobody(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := New(distantNode(t)).Policy("api", 100, time.Minute)
		expect(t, "the first call", p.WaitN(t.Context(), "key", 50), nil)
		large, cancelLarge := context.WithCancel(t.Context())
		var all sync.WaitGroup
		all.Go(func() { expect(t, "the large call", p.WaitN(large, "key", 100), context.Canceled) })
		time.Sleep(time.Second)
		all.Go(func() { expect(t, "the call behind it", p.WaitN(t.Context(), "key", 2), nil) })
		time.Sleep(time.Second)
		cancelLarge()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		expect(t, "a newcomer", p.Wait(ctx, "key"), nil)
		all.Wait()
	})
}

func TestWaitingCallersSitOutAFailure(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		checker := &watchedNode{Node: nodeWith(t, nil), err: client.ErrLost}
		p := New(checker).Policy("api", 2, time.Second)
		var all sync.WaitGroup
		for range 10 {
			all.Go(func() { expect(t, "Wait", p.Wait(t.Context(), "key"), nil) })
		}
		synctest.Wait()
		checker.isDown.Store(true)
		all.Go(func() { expect(t, "a caller that was not waiting", p.Wait(t.Context(), "other"), nil) })
		time.Sleep(5 * time.Second)
		checker.isDown.Store(false)
		all.Wait()
	})
}

// refusedToken is like the error of a client whose token a node has refused.
type refusedToken struct{}

func (refusedToken) Error() string { return "the token is refused" }
func (refusedToken) Unwrap() error { return client.ErrUnavailable }
func (refusedToken) Refused()      {}

func TestWaitingCallersGiveUpAfterALastingFailure(t *testing.T) {
	for _, err := range []error{client.ErrClosed, node.ErrLeft, refusedToken{}} {
		bubble.Test(t, func(t *testing.T) {
			checker := &watchedNode{Node: nodeWith(t, nil), err: err}
			p := New(checker).Policy("api", 1, time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			mustAllow(t, p, "key", 1)
			var all sync.WaitGroup
			for range 3 {
				all.Go(func() { expect(t, "Wait", p.Wait(ctx, "key"), err) })
			}
			synctest.Wait()
			checker.isDown.Store(true)
			all.Wait()
		})
	}
}

// A busyProvider answers its first request with status 429.
type busyProvider struct {
	retryAfter string
	now        func() time.Time

	mu    sync.Mutex
	calls []time.Time
}

func (p *busyProvider) RoundTrip(*http.Request) (*http.Response, error) {
	time.Sleep(time.Millisecond)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls = append(p.calls, p.now())
	response := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(""))}
	if len(p.calls) == 1 {
		response.StatusCode = http.StatusTooManyRequests
		response.Header.Set("Retry-After", p.retryAfter)
	}
	return response, nil
}

func TestTransportHoldsBackWaitingCallsAfterRetryAfter(t *testing.T) {
	for _, option := range []Option{Algorithm(limit.LeakyBucket), Algorithm(limit.TokenBucket)} {
		onNodes(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
			provider := &busyProvider{retryAfter: "3", now: time.Now}
			p := rl.Policy("pay", 10, time.Second, option)
			if p.limit.Algorithm == limit.TokenBucket {
				p = rl.Policy("pay", 10, time.Second, option, Burst(1))
			}
			var all sync.WaitGroup
			for range 30 {
				all.Go(func() {
					_, err := roundTrip(t.Context(), p.Transport(provider), "pay.example")
					expect(t, "RoundTrip", err, nil)
				})
			}
			all.Wait()
			expect(t, "the pause is at least 3 s", provider.calls[1].Sub(provider.calls[0]) >= 3*time.Second, true)
			if took := provider.calls[29].Sub(provider.calls[1]); took < 2800*time.Millisecond || took > 3200*time.Millisecond {
				t.Errorf("after the pause, 29 calls took %v under a limit of 10 a second", took)
			}
		})
	}
}

func TestPauseIsBoundedAndHasOneKey(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		checker := newChecker(nil)
		provider := &busyProvider{retryAfter: "86400", now: checker.Now}
		transport := New(checker, quiet()).Policy("pay", 10, time.Second).Transport(provider)
		for _, host := range []string{"a", "b", "a"} {
			_, err := roundTrip(t.Context(), transport, host)
			expect(t, "RoundTrip", err, nil)
		}
		expect(t, "the wait of another host", provider.calls[1].Sub(provider.calls[0]).Truncate(time.Second), 0)
		expect(t, "the pause", provider.calls[2].Sub(provider.calls[0]).Truncate(time.Second), longestPause)
	})
}

func TestCallerThatWaitsForASlotSitsOutAPause(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		checker := newChecker(nil)
		provider := &busyProvider{retryAfter: "3", now: checker.Now}
		transport := New(checker, quiet()).Policy("slots", 1, AtOnce).Transport(provider)
		var all sync.WaitGroup
		for range 2 {
			all.Go(func() {
				body, err := roundTrip(t.Context(), transport, "model")
				expect(t, "RoundTrip", err, nil)
				body.Close()
			})
		}
		all.Wait()
		expect(t, "the pause", provider.calls[1].Sub(provider.calls[0]).Truncate(time.Second), 3*time.Second)
	})
}

func TestRetryAfter(t *testing.T) {
	now := time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		value, date string
		want        time.Duration
	}{
		{" 2 ", "", 2 * time.Second},
		{"0.5", "", 500 * time.Millisecond},
		{"1e99", "", longestPause},
		{"Mon, 04 Jan 2027 12:00:07 GMT", "", 7 * time.Second},
		{"Mon, 04 Jan 2027 15:00:07 GMT", "Mon, 04 Jan 2027 15:00:00 GMT", 7 * time.Second},
		{"", "", 0},
		{"-3", "", 0},
		{"NaN", "", 0},
		{"soon", "", 0},
	} {
		expect(t, test.value, retryAfter(now, http.Header{"Retry-After": {test.value}, "Date": {test.date}}), test.want)
	}
}

func TestTransportSettlesTheCostThatSpentReports(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, pass func(time.Duration)) {
		slots := rl.Policy("slots", 2, AtOnce)
		tokens := rl.Policy("tokens", 1000, time.Hour, Estimate(100))
		calls := rl.Policy("calls", 1, time.Hour)
		httpClient := http.Client{Transport: slots.Transport(tokens.Transport(calls.Transport(emptyProvider{}))), Timeout: time.Minute}
		get := func() (*http.Response, error) {
			r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://model", http.NoBody)
			return httpClient.Do(r)
		}
		response, err := get()
		if err != nil {
			t.Fatal(err)
		}
		expect(t, "slots during the call", remainingOf(t, slots, "model"), 1)
		Spent(response, 30)
		response.Body.Close()
		if response, err := get(); err == nil {
			response.Body.Close()
			t.Error("the second call of an hour is sent")
		}
		pass(time.Second)
		expect(t, "slots", remainingOf(t, slots, "model"), 2)
		expect(t, "tokens", remainingOf(t, tokens, "model"), 970)
	})
}

func TestRequestWithTheContextOfAnotherKeepsItsCostToItself(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, pass func(time.Duration)) {
		tokens := rl.Policy("tokens", 1000, time.Hour, Estimate(100))
		calls := rl.Policy("calls", 2, time.Hour)
		httpClient := http.Client{Transport: calls.Transport(tokens.Transport(emptyProvider{}))}
		get := func(ctx context.Context) (*http.Response, error) {
			r, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://model", http.NoBody)
			return httpClient.Do(r)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		first, err := get(ctx)
		if err != nil {
			t.Fatal(err)
		}
		Spent(first, 300)
		second, err := get(first.Request.Context())
		if err != nil {
			t.Fatal(err)
		}
		Spent(second, 20)
		if third, err := get(second.Request.Context()); err == nil {
			third.Body.Close()
			t.Error("the third call of an hour is sent")
		}
		second.Body.Close()
		first.Body.Close()
		pass(time.Second)
		expect(t, "tokens", remainingOf(t, tokens, "model"), 680)
	})
}
