package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// keeper notes what it is asked. The script holds.txtar of the command has real nodes answer.
type keeper struct {
	*fronttest.Counters
	calls []string
}

type holderFunc func(int64)

func (f holderFunc) Settle(cost int64) { f(cost) }

func (k *keeper) note(what ...any) {
	k.calls = append(k.calls, strings.TrimSpace(fmt.Sprintln(what...)))
}

func (k *keeper) Reserve(_ context.Context, req limit.Request) (*limit.Hold, limit.Verdict, error) {
	if err := requests.Validate(&req); err != nil {
		return nil, limit.Verdict{}, err
	}
	k.note("reserve", req.Cost, req.Estimate, req.AsRuled)
	if req.Peek || req.Key == "free" {
		return nil, limit.Verdict{Allowed: true}, nil
	}
	return new(limit.NewHold(holderFunc(func(cost int64) { k.note("ended", cost) }))), limit.Verdict{Allowed: true}, nil
}

func (k *keeper) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	if req.Holds == nil {
		return k.Counters.Check(ctx, req)
	}
	req.AsRuled = true
	return req.Holds.Collect(k.Reserve(ctx, req))
}

func (k *keeper) Keep(_ *limit.Hold, ttl time.Duration) string {
	k.note("keep", ttl)
	return "n.1"
}

func (k *keeper) Settle(_ context.Context, id string, cost int64) error {
	k.note("settle", cost)
	return map[string]error{"gone": requests.ErrNoHold, "slow": context.DeadlineExceeded}[id]
}

func (k *keeper) Renew(_ context.Context, ids []string, ttl time.Duration) ([]string, error) {
	k.note("renew", len(ids), ttl)
	return ids[min(1, len(ids)):], nil
}

func keeping(t *testing.T) (*keeper, http.Handler) {
	k := &keeper{Counters: fronttest.Limited(t, 10)}
	cfg := config(k.Counters)
	cfg.Checker = fronttest.Node(k)
	return k, New(cfg)
}

func TestCallsAboutHolds(t *testing.T) {
	for _, tt := range []struct {
		path, body    string
		status        int
		answer, calls string
	}{
		{"reserve", `{"key":"k","cost":5}`, 200, `{"allowed":true,"hold":"n.1"}`, "[reserve 5 0 false keep 1m0s]"},
		{"reserve", `{"key":"free","estimate":7,"ttl_s":9}`, 200, `"hold":"n.1"`, "[reserve 0 7 false keep 9s]"},
		{"reserve", `{"key":"k","peek":true}`, 200, `{"allowed":true}`, "[reserve 0 0 false]"},
		{"reserve", `{"key":"k","explain":true}`, 200, `checks"],"hold":"n.1"}`, "[reserve 0 0 false keep 1m0s]"},
		{"reserve", `{"key":"k","cost":5,"estimate":7}`, 400, "cannot be combined with cost", "[]"},
		{"reserve", `{"key":"k","ttl_s":86401}`, 400, "ttl_s: is 86401; it must be a plain integer from 1 to 86400", "[]"},
		{"reserve", `{"key":"k","hold":"n.1"}`, 400, "estimate, ttl_s", "[]"},
		{"check", `{"key":"k","estimate":7}`, 400, "estimate: needs ttl_s", "[]"},
		{"settle", `{"hold":"n.1","cost":0}`, 200, `{"settled":true}`, "[settle 0]"},
		{"settle", `{"hold":"n.1"}`, 200, `{"settled":true}`, "[settle -1]"},
		{"settle", `{"hold":"gone"}`, 404, "hold: is unknown", "[settle -1]"},
		{"settle", `{"hold":"slow"}`, 503, "safe to retry the call", "[settle -1]"},
		{"settle", `{"hold":"n.1","cost":-1}`, 400, "from 0 to", "[]"},
		{"settle", `{"hold":"n.1","cost":"1"}`, 400, "cost: must be a plain integer", "[]"},
		{"settle", `{"hold":"n.1","key":"k"}`, 400, "expected one of: hold, cost", "[]"},
		{"settle", `{"hold":"n.1"} {}`, 400, "extra data after", "[]"},
		{"settle", `{"cost":1}`, 400, "hold: is missing", "[]"},
		{"renew", `{"holds":["n.1","gone"],"ttl_s":5}`, 200, `{"unknown":["gone"]}`, "[renew 2 5s]"},
		{"renew", `{"holds":[]}`, 200, `{"unknown":[]}`, "[renew 0 1m0s]"},
		{"renew", `{"holds":["n.1",2]}`, 400, "holds[1]: is 2; it must be a string", "[]"},
		{"renew", `{"holds":["n.1"`, 400, "is not valid JSON", "[]"},
		{"renew", `{"holds":"n.1"}`, 400, "holds: must be a list", "[]"},
		{"renew", `{"holds":[` + strings.Repeat(`"a",`, 1000) + `"a"]}`, 400, "more than 1000 entries", "[]"},
		{"renew", `{"holds":{}}`, 200, `{"unknown":[]}`, "[renew 0 1m0s]"},
		{"renew", `{"holds":{"a":1}}`, 400, "holds: is an object; it must be a list", "[]"},
		{"renew", `{"holds":[null]}`, 400, "holds[0]: is null; it must be a string", "[]"},
		{"renew", `{"holds":[],"holds":[]}`, 400, "holds: appears twice", "[]"},
		{"renew", `{"holds":[],"ttl_s":0}`, 400, "from 1 to 86400", "[]"},
		{"renew", `{}`, 400, "holds: is missing", "[]"},
		{"authorize?hold=10m", ``, 200, "", "[reserve 0 0 true keep 10m0s]"},
		{"authorize?hold=600", ``, 400, "such as 10m", "[]"},
		{"authorize?hold=25h", ``, 400, "from 1s to 24h", "[]"},
		{"authorize?threshold=1", ``, 200, "", "[]"},
		{"authorize/of/a/client?hold=24h", ``, 200, "", "[]"},
	} {
		k, h := keeping(t)
		status, body := fronttest.Answer(fronttest.Post(h, "/v1/"+tt.path, tt.body))
		if calls := fmt.Sprint(k.calls); status != tt.status || !strings.Contains(body, tt.answer) || calls != tt.calls {
			t.Errorf("%s %.60s: %d %s after %s", tt.path, tt.body, status, body, calls)
		}
	}
}

func TestAForwardedQueryTakesNoHold(t *testing.T) {
	const held = "[reserve 0 0 true keep 10m0s]"
	for _, tt := range []struct {
		header, uri string
		status      int
		calls       string
	}{
		{"X-Forwarded-Uri", "/orders?hold=10m", 400, "[]"},
		{"X-Original-Uri", "/orders?a=%zz&h%6fld=10%6d#top", 400, "[]"},
		{"X-Forwarded-Uri", "/orders?hold=yes", 200, held},
		{"Referer", "https://example.com/?hold=10m", 200, held},
	} {
		k, h := keeping(t)
		r := fronttest.From("192.0.2.1:1", "GET", "/v1/authorize?hold=10m")
		r.Header.Set(tt.header, tt.uri)
		status := fronttest.Do(h, r).Code
		if calls := fmt.Sprint(k.calls); status != tt.status || calls != tt.calls {
			t.Errorf("%s: %s: %d after %s", tt.header, tt.uri, status, calls)
		}
	}
}

func TestACallerThatHasGoneKeepsNothing(t *testing.T) {
	k, h := keeping(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/v1/authorize?hold=1h").WithContext(ctx))
	if got := fmt.Sprint(k.calls); got != "[reserve 0 0 true ended 0]" {
		t.Error(got)
	}
}

// twice is a wrapper as programs write them: it embeds a node, and changes only Check.
type twice struct{ *keeper }

func (w twice) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	w.keeper.Check(ctx, req)
	v, err := w.keeper.Check(ctx, req)
	v.Allowed = req.Route != "GET /closed"
	return v, err
}

func TestAllThatAWrapperHoldsIsSettled(t *testing.T) {
	for path, ended := range map[string]string{"/open": "ended -1 ended -1", "/closed": "ended 0 ended 0"} {
		k, _ := keeping(t)
		fronttest.Do(httpfront.Middleware(httpfront.Config{Checker: twice{k}})(fronttest.Responds(204)), fronttest.From("192.0.2.1:1", "GET", path))
		if got := fmt.Sprint(k.calls); got != "[reserve 0 0 true reserve 0 0 true "+ended+"]" {
			t.Errorf("%s: %s", path, got)
		}
	}
}
