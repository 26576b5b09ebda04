package limiter

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

type providerFunc func(*http.Request) (*http.Response, error)

func (f providerFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func answering(status int, body io.Reader) providerFunc {
	return func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: status, Body: io.NopCloser(body)}, nil
	}
}

func mustSend(ctx context.Context, t *testing.T, rt http.RoundTripper) *http.Response {
	t.Helper()
	r, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://model", http.NoBody)
	response, err := rt.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	return response
}

func TestTheEndOfABodyFreesTheSlotAndLeavesTheTokensForAReport(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, pass func(time.Duration)) {
		model := modelOf(rl)
		response := mustSend(t.Context(), t, model.Transport(answering(http.StatusOK, strings.NewReader("answer"))))
		expect(t, "during the call", model.left(t), "1 900 9")
		io.ReadAll(response.Body)
		pass(time.Second)
		expect(t, "after the answer", model.left(t), "2 900 9")
		response.Body.Close()
		Spent(response, 30)
		pass(time.Second)
		expect(t, "after the report", model.left(t), "2 970 9")
	})
}

func TestWhatAnAttemptCosts(t *testing.T) {
	// The steps are: read one byte, read All, Close, wait for the Timeout of a report, and the reports 3 (30) and 7 (700).
	for _, test := range []struct {
		status     int
		steps      string
		isBroken   bool
		slots, use int64
	}{
		{status: 200, steps: "r", slots: 1, use: 100},
		{status: 200, steps: "A", use: 100},
		{status: 200, steps: "A", isBroken: true, use: 100},
		{status: 200, steps: "rr", use: 100},
		{status: 200, steps: "3C", use: 30},
		{status: 200, steps: "A7", use: 700},
		{status: 200, steps: "C7", use: 700},
		{status: 200, steps: "rr37C", use: 700},
		{status: 200, steps: "3A7C", use: 700},
		{status: 200, steps: "3AT", use: 30},
		{status: 200, steps: "CT3", use: 100},
		{status: 429, steps: "C", use: 0},
		{status: 500, steps: "CT", use: 100},
	} {
		bubble.Test(t, func(t *testing.T) {
			rl, _ := logOf()
			model := modelOf(rl)
			body := iotest.DataErrReader(strings.NewReader("ok")) // like net/http, it returns io.EOF with the last byte
			if test.isBroken {
				body = iotest.ErrReader(io.ErrUnexpectedEOF)
			}
			response := mustSend(t.Context(), t, model.Transport(answering(test.status, body)))
			steps := map[rune]func(){
				'r': func() { response.Body.Read(make([]byte, 1)) },
				'A': func() { io.ReadAll(response.Body) },
				'C': func() { response.Body.Close() },
				'T': func() { time.Sleep(reportWithin + time.Second) },
				'3': func() { Spent(response, 30) },
				'7': func() { Spent(response, 700) },
			}
			for _, step := range test.steps {
				steps[step]()
			}
			expect(t, test.steps+": slots", 2-remainingOf(t, model.slots, "model"), test.slots)
			expect(t, test.steps+": tokens", 1000-remainingOf(t, model.tokens, "model"), test.use)
		})
	}
}

func TestWithSpentReportsForTheLatestResponse(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		rl, _ := logOf()
		model := modelOf(rl)
		daily := rl.Policy("daily", 1000, 24*time.Hour, Estimate(10))
		ctx, spent := WithSpent(t.Context())
		spent(5) // there is no response yet
		for range 2 {
			mustSend(ctx, t, daily.Transport(model.Transport(emptyProvider{}))).Body.Close()
		}
		spent(300)
		expect(t, "the inner transport", model.left(t), "2 600 8")
		expect(t, "the outer transport", remainingOf(t, daily, "model"), 690)
	})
}

// An upgradedBody is a connection after a switch of protocols.
type upgradedBody struct {
	io.ReadCloser
	io.Writer
	isHalfClosed bool
}

func (b *upgradedBody) CloseWrite() error {
	b.isHalfClosed = true
	return nil
}

func TestAnUpgradedConnectionKeepsCloseWrite(t *testing.T) {
	rl, _ := logOf()
	slots := rl.Policy("slots", 1, AtOnce)
	connection := &upgradedBody{ReadCloser: http.NoBody, Writer: io.Discard}
	response := mustSend(t.Context(), t, slots.Transport(providerFunc(func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusSwitchingProtocols, Body: connection}, nil
	})))
	response.Body.(halfCloser).CloseWrite()
	expect(t, "the sending half is closed", connection.isHalfClosed, true)
	expect(t, "slots meanwhile", remainingOf(t, slots, "model"), 0)
	response.Body.Close()
	expect(t, "slots afterward", remainingOf(t, slots, "model"), 1)
}

func TestCallsThatAreSentUnderABacklogHaveTimeForTheirAnswers(t *testing.T) {
	const seconds, perSecond = 8, 10
	for _, per := range []time.Duration{700 * time.Millisecond, AtOnce} {
		bubble.Test(t, func(t *testing.T) {
			var sent, answered atomic.Int64
			provider := providerFunc(func(r *http.Request) (*http.Response, error) {
				sent.Add(1)
				if err := timing.Sleep(r.Context(), 700*time.Millisecond); err != nil {
					return nil, err
				}
				answered.Add(1)
				return emptyProvider{}.RoundTrip(r)
			})
			policy := New(nodeWith(t, nil), Algorithm(limit.LeakyBucket)).Policy("model", 7, per)
			client := &http.Client{Timeout: 2 * time.Second, Transport: policy.Transport(provider)}
			var all sync.WaitGroup
			for range seconds * 3 * perSecond {
				all.Go(func() { post(t.Context(), client, "http://model", nil) })
				time.Sleep(time.Second / (3 * perSecond))
			}
			all.Wait()
			if answered.Load() < seconds*perSecond || answered.Load() < sent.Load()*9/10 {
				t.Errorf("%d of %d calls are answered", answered.Load(), sent.Load())
			}
		})
	}
}

func TestACallThatNeedNotWaitIsSentAfterTimeouts(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		sent := 0
		hanging := providerFunc(func(r *http.Request) (*http.Response, error) {
			sent++
			<-r.Context().Done()
			return nil, r.Context().Err()
		})
		rl, _ := logOf()
		client := &http.Client{Timeout: time.Second, Transport: rl.Policy("slots", 1, AtOnce).Transport(hanging)}
		for range 40 {
			post(t.Context(), client, "http://model", nil)
		}
		expect(t, "calls", sent, 40)
	})
}
