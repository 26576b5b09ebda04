package peerrpc

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// However callers come and go, an answer reaches the one who asked. Each check
// has a cost of its own, and the owner sends it back.
func TestAnswersReachTheirCallers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		rule := tokens(t, 1)
		table := holding(testPartitions)
		table.Learn(rule)
		p := newPair(t, &scripted{table, func(calls []owner.Call, results []owner.Result) {
			time.Sleep(time.Duration(rand.IntN(4)) * time.Millisecond)
			for i := range calls {
				results[i] = owner.Result{Verdict: limit.Verdict{Allowed: true, Remaining: calls[i].Cost}}
			}
		}})
		synctest.Wait()
		p.askImpatiently(t, rule, 100)
	})
}

// The same with the connection breaking under it again and again.
func TestAnswersReachTheirCallersOverBrokenConnections(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		rule := tokens(t, 1)
		table := holding(testPartitions)
		table.Learn(rule)
		p := newPair(t, &scripted{table, func(calls []owner.Call, results []owner.Result) {
			time.Sleep(time.Duration(rand.IntN(3)) * time.Millisecond)
			for i := range calls {
				results[i] = owner.Result{Verdict: limit.Verdict{Allowed: true, Remaining: calls[i].Cost}}
			}
		}})
		synctest.Wait()
		var cost, answers, broken atomic.Int64
		var wg sync.WaitGroup
		for range 50 {
			wg.Go(func() {
				for range 100 {
					mine := cost.Add(1)
					v, err := p.check(rule, fmt.Sprint(mine), mine, 20*time.Millisecond)
					switch {
					case err == nil && v.Remaining == mine:
						answers.Add(1)
					case errors.Is(err, forward.ErrUnreachable):
						broken.Add(1)
					case !errors.Is(err, forward.ErrTimeout):
						t.Errorf("check %d: %+v, %v", mine, v, err)
					}
					time.Sleep(time.Duration(rand.IntN(5)) * time.Millisecond)
				}
			})
		}
		cutting := true
		wg.Go(func() {
			for range 20 {
				time.Sleep(15 * time.Millisecond)
				p.net.cut()
			}
			cutting = false
		})
		wg.Wait()
		if answers.Load() == 0 || broken.Load() == 0 || cutting {
			t.Errorf("%d answers, %d broken: the test tests nothing", answers.Load(), broken.Load())
		}
		time.Sleep(time.Second) // answers that nobody waits for
		idle(t, p.pool)
	})
}
