package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

func slotAndTokens(key int) wait.Waiter {
	return wait.Waiter{Cost: 300, Holds: true, MaxWait: time.Minute, Checks: []limit.Request{
		{Key: fmt.Sprint(key), Limit: &limit.CallerLimit{Name: "slots", Algorithm: limit.Concurrency, Limit: 1}},
		{Key: fmt.Sprint(key), Limit: &limit.CallerLimit{Name: "tokens", Limit: 1000, Window: time.Hour, Estimate: 50}},
	}}
}

// For each key, one caller has the only slot and another waits for it, while a node fails.
func TestClientsWaitersAndTheirHoldsOutliveANode(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	for name, end := range map[string]func(*served){
		"it dies":       func(s *served) { s.m.kill(2) },
		"it is cut off": func(s *served) { s.m.isolate(2) },
	} {
		t.Run(name, func(t *testing.T) {
			withClient(t, func(t *testing.T, s *served) {
				loop := wait.Loop{Acquirer: backend.Probe(s.client).Acquirer, SitsOut: requests.IsOutage}
				answers := make(chan wait.Answer, 2*clientKeys)
				for i := range 2 * clientKeys {
					go func() {
						answer, err := loop.Wait(t.Context(), slotAndTokens(i/2))
						if err != nil || !answer.Verdict.Allowed {
							t.Errorf("%+v, %v", answer, err)
						}
						answers <- answer
					}()
					time.Sleep(50 * time.Millisecond)
				}
				s.gone = 2
				end(s)
				time.Sleep(12 * time.Second)
				if len(answers) != clientKeys {
					t.Errorf("%d callers have one of %d slots", len(answers), clientKeys)
				}
				began := time.Now()
				for range 2 * clientKeys {
					(<-answers).Hold.Settle(100)
				}
				if took := time.Since(began); took > time.Second {
					t.Errorf("the waiters took %v", took)
				}
			})
		})
	}
}
