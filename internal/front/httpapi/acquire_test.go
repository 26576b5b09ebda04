package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

func (k *keeper) Acquire(_ context.Context, w wait.Waiter) (wait.Answer, error) {
	if w.Cost == free.Cost {
		k.note("free")
		w.Cost = 0
	}
	k.note("acquire", len(w.Checks), w.Cost, w.Priority, w.MaxWait, w.FallsBack, w.IsOpen, w.Ticket)
	switch w.Checks[0].Key {
	case "later":
		return wait.Answer{Ticket: "t", Width: 1, RetryIn: 1500 * time.Microsecond, Pace: wait.Pace{Unit: 60 * time.Microsecond, Burst: 7}}, nil
	case "never":
		return wait.Answer{IsFinal: true, Width: 1}, nil
	}
	hold := limit.NewHold(holderFunc(func(cost int64) { k.note("ended", cost) }))
	answer := wait.Answer{Verdict: limit.Verdict{Allowed: true}, Width: 32}
	if w.SplitsHold {
		answer.Slots = &hold
	} else if w.Holds {
		answer.Hold = &hold
	}
	return answer, nil
}

func (k *keeper) Pause(_ context.Context, checks []limit.Request, d time.Duration) error {
	k.note("pause", len(checks), d)
	return nil
}

func oneWaiter(key, fields string) string {
	return `{"waiters":[{"checks":[{"key":"` + key + `"}]` + fields + `}]}`
}

var waitingCalls = []struct {
	path, body    string
	status        int
	answer, calls string
}{
	{"acquire", oneWaiter("k", ""), 200, `{"results":[{"allowed":true,"width":32,"retry_in_ms":0}]}`, "[acquire 1 0 0 0s false false]"},
	{"acquire", oneWaiter("k", `,"hold":true,"ttl_s":9,"cost":5,"priority":-2,"max_wait_ms":700,"fall_back":true,"ticket":"t"`), 200,
		`"hold":"n.1"}]}`, "[acquire 1 5 -2 700ms true false t keep 9s]"},
	{"acquire", oneWaiter("k", `,"cost":0,"max_wait_ms":0,"ticket":null`), 200, `"allowed":true`, "[free acquire 1 0 0 -1ns false false]"},
	{"acquire", oneWaiter("k", `,"max_wait_ms":9223372036854775807`), 200, `"allowed":true`, "[acquire 1 0 0 876000h0m0s false false]"},
	{"acquire", `{"open":true,"waiters":[{"checks":[{"key":"later"},{"key":"b","estimate":5}],"hold":true}]}`, 200,
		`[{"allowed":false,"ticket":"t","width":1,"retry_in_ms":2,"pace":{"unit_ms":0.06,"burst":7}}]`, "[acquire 2 0 0 0s false true]"},
	{"acquire", `{"open":true,"waiters":[{"checks":[{"key":"k"}]}]}` + strings.Repeat(" ", 16<<10), 200, `"allowed":true`, "[acquire 1 0 0 0s false false]"},
	{"acquire", oneWaiter("k", `,"hold":true,"split_hold":true`), 200, `0,"slots_hold":"n.1"}]}`, "[acquire 1 0 0 0s false false keep 1m0s]"},
	{"acquire", oneWaiter("never", ""), 200, `"final":true`, "[acquire 1 0 0 0s false false]"},
	{"acquire", `{"waiters":[7,{"checks":[{"key":"k"}]}]}`, 200, `waiter: must be a JSON object`, "[acquire 1 0 0 0s false false]"},
	{"acquire", oneWaiter("k", `,"cost":1.0`), 200, "cost: must be a plain integer", "[]"},
	{"acquire", oneWaiter("k", `,"cost":-1`), 200, "cost: is -1", "[]"},
	{"acquire", oneWaiter("k", `,"ttl_s":0`), 200, "from 1 to 86400", "[]"},
	{"acquire", oneWaiter("k", `,"hold":1`), 200, "hold: must be true or false", "[]"},
	{"acquire", oneWaiter("k", `,"key":"k"`), 200, "key: unknown field; expected one of: checks, cost, hold", "[]"},
	{"acquire", `{"waiters":[{"checks":[{"key":"k","explain":true}]}]}`, 200, "explain: unknown field", "[]"},
	{"acquire", `{"waiters":[{}]}`, 200, "checks: is missing", "[]"},
	{"acquire", `{"waiters":[]}`, 200, `{"results":[]}`, "[]"},
	{"acquire", `{"waiters":[` + strings.Repeat("{},", 1000) + `{}]}`, 400, "waiters: has more than 1000", "[]"},
	{"acquire", `{"open":true,"waiters":[{},{}]}`, 400, "open: needs exactly one waiter", "[]"},
	{"acquire", `{"waiters":7}`, 400, "waiters: must be a list", "[]"},
	{"acquire", `{"waiters":[{"cost":NaN}]}`, 400, "is not valid JSON", "[]"},
	{"acquire", `{}`, 400, "waiters: is missing", "[]"},
	{"pause", `{"checks":[{"key":"a"},{"key":"b"}],"duration_ms":1500}`, 200, `{"paused":true}`, "[pause 2 1.5s]"},
	{"pause", `{"checks":[{"key":"a"}],"duration_ms":3600001}`, 400, "from 0 to 3600000", "[]"},
	{"pause", `{"checks":[{"key":"a"}]}`, 400, "duration_ms: is missing", "[]"},
	{"reserves", `{"reserves":[{"kee":1},{"key":"k","cost":5,"ttl_s":9}]}`, 200, `}},{"allowed":true,"hold":"n.1"}]}`, "[reserve 5 0 false keep 9s]"},
	{"reserves", `{}`, 400, "reserves: is missing", "[]"},
	{"settles", `{"settles":[{},{"hold":"n.1","cost":3}]}`, 200, `}},{"settled":true}]}`, "[settle 3]"},
	{"settles", `{"settles":[{"hold":"gone"}]}`, 200, `"status":404`, "[settle -1]"},
	{"settles", `{"settles":[{"hold":"n.1"}]} 7`, 400, "extra data", "[]"},
}

func TestCallsAboutWaitersAndBatches(t *testing.T) {
	for _, tt := range waitingCalls {
		k, h := keeping(t)
		status, body := fronttest.Answer(fronttest.Post(h, "/v1/"+tt.path, tt.body))
		if calls := fmt.Sprint(k.calls); status != tt.status || !strings.Contains(body, tt.answer) || calls != tt.calls {
			t.Errorf("%s %.90s: %d %s after %s", tt.path, tt.body, status, body, calls)
		}
	}
}

func TestAWaiterThatHasGoneKeepsNothing(t *testing.T) {
	k, h := keeping(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	gone := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { h.ServeHTTP(w, r.WithContext(ctx)) })
	fronttest.Post(gone, "/v1/acquire", oneWaiter("k", `,"hold":true`))
	if got := fmt.Sprint(k.calls); got != "[acquire 1 0 0 0s false false ended 0]" {
		t.Error(got)
	}
}

// hungOwner never answers for the hold "hung".
type hungOwner struct{ *keeper }

func (hungOwner) Settle(ctx context.Context, id string, _ int64) error {
	if id == "hung" {
		<-ctx.Done()
	}
	return ctx.Err()
}

func TestHungSettlementsDoNotSpoilTheirBatch(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		h := New(Config{Checker: fronttest.Node(hungOwner{&keeper{Counters: fronttest.Limited(t, 1)}})})
		began := time.Now()
		_, body := fronttest.Answer(fronttest.Post(h, "/v1/settles", `{"settles":[`+strings.Repeat(`{"hold":"hung"},`, 200)+`{"hold":"n.1"}]}`))
		if took := time.Since(began); took != settlesTime || strings.Count(body, "safe to retry") != 200 || !strings.HasSuffix(body, `{"settled":true}]}`) {
			t.Errorf("after %v: %s", took, body)
		}
	})
}

// askAgainNode tells every waiter to ask again.
type askAgainNode struct{ *keeper }

func (askAgainNode) Acquire(context.Context, wait.Waiter) (wait.Answer, error) {
	return wait.Answer{}, nil
}

// Any body gets 200 with valid JSON, or 400.
func FuzzAcquire(f *testing.F) {
	for _, call := range waitingCalls {
		if call.path == "acquire" && len(call.body) < 1000 {
			f.Add(call.body)
		}
	}
	h := New(Config{Checker: fronttest.Node(askAgainNode{&keeper{Counters: fronttest.Limited(f, 1)}})})
	f.Fuzz(func(t *testing.T, body string) {
		w := fronttest.Post(h, "/v1/acquire", body)
		if w.Code != 200 && w.Code != 400 || !json.Valid(w.Body.Bytes()) || strings.Contains(w.Body.String(), `"status":500`) {
			t.Fatalf("%q: %d %s", body, w.Code, w.Body)
		}
	})
}
