package node

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/httpapi"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// postCalls starts one call for each of that many keys, in one batch, as middleware in another process does.
// It returns the ids of the holds.
func postCalls(ctx context.Context, t *testing.T, cfg httpapi.Config, keys int) (ids []string) {
	t.Helper()
	var checks []string
	for key := range keys {
		checks = append(checks, fmt.Sprintf(`{"key":"%d","tier":"llm","response":true,"ttl_s":600}`, key))
	}
	body := `{"checks":[` + strings.Join(checks, ",") + `]}`
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/v1/checks", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	httpapi.New(cfg).ServeHTTP(w, r)
	var response struct{ Verdicts []struct{ Hold string } }
	if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil {
		t.Fatal(err)
	}
	for _, v := range response.Verdicts {
		ids = append(ids, v.Hold)
	}
	return ids
}

func TestTheHoldsOfAFullBatchOutliveTheirNode(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for _, forwarder := range []bool{false, true} {
		bubble.Test(t, func(t *testing.T) {
			m := newMemory()
			others := holding(t, m, 2)
			defer stop(t, others...)
			cfg := m.config(t, 2, holdRules())
			cfg.Forwarder = forwarder
			n := start(t, cfg)
			awaitServing(t, n, time.Minute)
			time.Sleep(10 * time.Second) // until the counters have moved

			ids := postCalls(t.Context(), t, httpapi.Config{Checker: n}, 1000)
			stop(t, n)
			time.Sleep(time.Second) // an owner ends the holds of a node 300 ms after it has gone
			wantAllLeft(t, others[0], oneCallRuns)
			for key, id := range ids {
				if err := others[key%2].Settle(t.Context(), id, 500); err != nil {
					t.Fatalf("caller %d: %v", key, err)
				}
			}
			wantAllLeft(t, others[0], oneCallPaid)
		})
	}
}

// hangingUp is a node whose caller hangs up as soon as the first check of a batch is decided.
type hangingUp struct {
	*Node
	hangUp func()
}

func (h hangingUp) CheckAll(ctx context.Context, reqs []limit.Request, answer func(int, *limit.Verdict, error)) {
	h.Node.CheckAll(ctx, reqs, func(i int, v *limit.Verdict, err error) {
		h.hangUp()
		answer(i, v, err)
	})
}

func TestABatchWhoseCallerHangsUpHoldsNothing(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := holding(t, newMemory(), 3)
		defer stop(t, nodes...)
		ctx, hangUp := context.WithCancel(t.Context())
		defer hangUp()
		if ids := postCalls(ctx, t, httpapi.Config{Checker: hangingUp{nodes[0], hangUp}}, callers); len(ids) > 0 {
			t.Errorf("got %d ids", len(ids))
		}
		time.Sleep(5 * time.Second)
		wantAllLeft(t, nodes[1], "parallel 4+0; tokens 10000+0; ")
	})
}
