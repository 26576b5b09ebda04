package limiter

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// A waitCase is a case of sdk/testdata/waiting.json, which explains the fields.
type waitCase struct {
	Name  string
	Limit struct {
		Algorithm              string
		Limit, Burst, Estimate int64
		Window                 millis `json:"window_ms"`
	}
	Callers    []waitingCallers
	MostChecks int64 `json:"most_checks"`
	MostAtOnce int   `json:"most_at_once"`
}

type waitingCallers struct {
	Count       int
	Cost, Spent int64
	At, Job     millis
	MaxWait     millis `json:"max_wait"`
	CancelAt    millis `json:"cancel_at"`
	Outcome     string
	Between     [2]millis
}

type millis int64

func (ms millis) duration() time.Duration { return time.Duration(ms) * time.Millisecond }

func TestWaitingCasesOfAllLanguages(t *testing.T) {
	data, err := os.ReadFile("../sdk/testdata/waiting.json")
	if err != nil {
		t.Fatal(err)
	}
	var table struct{ Cases []waitCase }
	if err := json.Unmarshal(data, &table); err != nil || len(table.Cases) == 0 {
		t.Fatalf("found %d cases: %v", len(table.Cases), err)
	}
	for _, test := range table.Cases {
		t.Run(test.Name+"/node", func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) { test.run(t, nodeWith(t, nil)) })
		})
		t.Run(test.Name+"/servers", func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				server := &watchedNode{Node: nodeWith(t, nil)}
				test.run(t, serversWith(t, server))
				if checks := server.requests.Load(); test.MostChecks != 0 && checks > test.MostChecks {
					t.Errorf("the callers have made %d checks, want at most %d", checks, test.MostChecks)
				}
			})
		})
	}
}

func (c *waitCase) policy(t *testing.T, checker front.Checker) *Policy {
	algorithm, err := limit.ParseAlgorithm(c.Limit.Algorithm)
	if err != nil {
		t.Fatal(err)
	}
	per := cmp.Or(c.Limit.Window.duration(), AtOnce)
	return New(checker, quiet()).Policy("case", c.Limit.Limit, per, Algorithm(algorithm), Burst(c.Limit.Burst), Estimate(c.Limit.Estimate))
}

func (c *waitCase) run(t *testing.T, checker front.Checker) {
	run := &waitRun{policy: c.policy(t, checker)}
	remainingOf(t, run.policy, "warm-up")
	time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute))) // a fixed window begins
	run.began = time.Now()
	var all sync.WaitGroup
	var served []*time.Duration
	for i, callers := range c.Callers {
		time.Sleep(callers.At.duration() - time.Since(run.began))
		for range max(callers.Count, 1) {
			at := new(time.Duration)
			want := cmp.Or(callers.Outcome, "served")
			if want == "served" {
				served = append(served, at)
			}
			all.Go(func() {
				var got string
				got, *at = run.call(t.Context(), &callers)
				if got != want || *at < callers.Between[0].duration() || *at > callers.Between[1].duration() {
					t.Errorf("a caller of entry %d is %s at %v, want %s within %v ms", i, got, *at, want, callers.Between)
				}
			})
			synctest.Wait()
		}
	}
	all.Wait()
	if !slices.IsSortedFunc(served, func(a, b *time.Duration) int { return cmp.Compare(*a, *b) }) {
		t.Error("the callers are not served in order")
	}
	if c.MostAtOnce != 0 {
		expect(t, "the most jobs at once", run.mostRunning, c.MostAtOnce)
	}
}

type waitRun struct {
	policy *Policy
	began  time.Time

	mu                   sync.Mutex
	running, mostRunning int
}

// call returns a caller's outcome, and when the caller got it.
func (r *waitRun) call(ctx context.Context, c *waitingCallers) (outcome string, at time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.MaxWait.duration(), time.Hour))
	defer cancel()
	if c.CancelAt != 0 {
		canceler := time.AfterFunc(c.CancelAt.duration()-time.Since(r.began), cancel)
		defer canceler.Stop()
	}
	if c.Job == 0 {
		err := r.policy.WaitN(ctx, "key", max(c.Cost, 1))
		return outcomeOf(err), time.Since(r.began)
	}
	hold, err := r.policy.Acquire(ctx, "key")
	at = time.Since(r.began)
	if err == nil {
		r.addRunning(1)
		time.Sleep(c.Job.duration())
		r.addRunning(-1)
		hold.Settle(c.Spent)
	}
	return outcomeOf(err), at
}

func (r *waitRun) addRunning(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running += n
	r.mostRunning = max(r.mostRunning, r.running)
}

func outcomeOf(err error) string {
	_, isDenied := errors.AsType[*limit.DeniedError](err)
	switch {
	case err == nil:
		return "served"
	case isDenied:
		return "denied"
	case errors.Is(err, context.Canceled):
		return "canceled"
	}
	return "error"
}
