package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/limit"
)

// holdingCheck is a check for which a keeper holds something.
const holdingCheck = `{"key":"k","response":true,"ttl_s":9}`

// postEach sends a check to /v1/check, and in a batch to /v1/checks.
func postEach(t *testing.T, check string, test func(t *testing.T, post func(context.Context, http.Handler) (int, string))) {
	t.Helper()
	for path, body := range map[string]string{"check": check, "checks": `{"checks":[` + check + `]}`} {
		t.Run(path, func(t *testing.T) {
			test(t, func(ctx context.Context, h http.Handler) (int, string) {
				r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/v1/"+path, strings.NewReader(body))
				r.Header.Set("Content-Type", "application/json")
				return fronttest.Answer(fronttest.Do(h, r))
			})
		})
	}
}

func TestChecksWithResponse(t *testing.T) {
	const allowed = `{"allowed":true,"response":{"headers":{}}}`
	for _, tt := range []struct{ check, answer, calls string }{
		{holdingCheck, `{"allowed":true,"response":{"headers":{}},"hold":"n.1"}`, "[reserve 0 0 true keep 9s]"},
		{`{"key":"k","response":true,"ttl_s":9,"estimate":7}`, `"hold":"n.1"`, "[reserve 0 7 true keep 9s]"},
		{`{"key":"free","response":true,"ttl_s":9}`, allowed, "[reserve 0 0 true]"},
		{`{"key":"k","response":true,"ttl_s":9,"peek":true}`, allowed, "[reserve 0 0 true]"},
		{`{"key":"k","response":true}`, `"X-RateLimit-Remaining":"9"`, "[]"},
		{`{"key":"k","response":true,"explain":true}`, `checks"],"per_address":[],"response":{`, "[]"},
		{`{"key":"k","response":true,"tier":"gold"}`, `"X-RateLimit-Remaining":"9"`, "[]"},
		{`{"key":"k","response":true,"tier":"gold","explain":true}`, `"X-RateLimit-Remaining":"9"`, "[]"},
		{`{"key":"k","response":false,"tier":"gold"}`, `"field":"tier"`, "[]"},
		{`{"key":"k","response":null,"ttl_s":null,"estimate":null}`, `"source":"owner"}`, "[]"},
		{`{"response":true}`, "key: is missing", "[]"},
		{`{"key":null,"response":true}`, "key: is missing", "[]"},
		{`{"key":"","response":true,"ttl_s":9}`, "key: is missing", "[]"},
		{`{"key":"k","response":true,"ttl_s":9,"cost":1,"estimate":7}`, "cannot be combined with cost", "[]"},
	} {
		postEach(t, tt.check, func(t *testing.T, post func(context.Context, http.Handler) (int, string)) {
			k, h := keeping(t)
			_, body := post(t.Context(), h)
			if calls := fmt.Sprint(k.calls); !strings.Contains(body, tt.answer) || calls != tt.calls {
				t.Errorf("%s: %s after %s", tt.check, body, calls)
			}
		})
	}
}

func TestOnlyChecksHaveTheFieldResponse(t *testing.T) {
	_, h := keeping(t)
	for path, fields := range map[string][]string{
		"reserve": {"response"},
		"refund":  {"response", "ttl_s", "estimate"},
		"reset":   {"response", "ttl_s", "estimate"},
		"usage":   {"response", "ttl_s", "estimate"},
	} {
		for _, field := range fields {
			_, body := fronttest.Answer(fronttest.Post(h, "/v1/"+path, `{"key":"k","`+field+`":null}`))
			if !strings.Contains(body, field+": unknown field") {
				t.Errorf("%s with %s: %s", path, field, body)
			}
		}
	}
}

// changing is a keeper that changes its answers after it has taken the hold.
type changing struct {
	*keeper
	change func(req *limit.Request, v *limit.Verdict) error
}

func (c changing) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	v, err := c.keeper.Check(ctx, req)
	if err != nil {
		return v, err
	}
	err = c.change(&req, &v)
	return v, err
}

func TestAHoldWhoseIDIsNotReturnedCostsNothing(t *testing.T) {
	for name, change := range map[string]func(hangUp func(), v *limit.Verdict) error{
		"the caller hangs up": func(hangUp func(), _ *limit.Verdict) error { hangUp(); return nil },
		"a wrapper denies":    func(_ func(), v *limit.Verdict) error { v.Allowed = false; return nil },
		"a wrapper fails":     func(func(), *limit.Verdict) error { return context.DeadlineExceeded },
	} {
		postEach(t, holdingCheck, func(t *testing.T, post func(context.Context, http.Handler) (int, string)) {
			ctx, hangUp := context.WithCancel(t.Context())
			defer hangUp()
			k, _ := keeping(t)
			checker := changing{k, func(_ *limit.Request, v *limit.Verdict) error { return change(hangUp, v) }}
			_, body := post(ctx, New(Config{Checker: fronttest.Node(checker)}))
			if calls := fmt.Sprint(k.calls); calls != "[reserve 0 0 true ended 0]" || strings.Contains(body, `"hold"`) {
				t.Errorf("%s: %s after %s", name, body, calls)
			}
		})
	}
}

func TestOnlyTheHoldOfTheSecondAttemptIsKept(t *testing.T) {
	postEach(t, `{"key":"k","tier":"gold","response":true,"ttl_s":9}`, func(t *testing.T, post func(context.Context, http.Handler) (int, string)) {
		k, _ := keeping(t)
		checker := changing{k, func(req *limit.Request, _ *limit.Verdict) error {
			if req.Tier == "" {
				return nil
			}
			return &limit.InputError{Field: "tier", Problem: "is unknown"}
		}}
		_, body := post(t.Context(), New(Config{Checker: fronttest.Node(checker)}))
		if calls := fmt.Sprint(k.calls); calls != "[reserve 0 0 true ended 0 reserve 0 0 true keep 9s]" {
			t.Errorf("%s after %s", body, calls)
		}
	})
}

func TestABatchThatIsRefusedHoldsNothing(t *testing.T) {
	k, h := keeping(t)
	for _, rest := range []string{`,{"key":NaN}]}`, `]} x`, strings.Repeat(","+holdingCheck, maxChecks) + `]}`} {
		status, body := fronttest.Answer(fronttest.Post(h, "/v1/checks", `{"checks":[`+holdingCheck+rest))
		if status != http.StatusBadRequest || len(k.calls) > 0 {
			t.Errorf("%.40s: %d %s after %s", rest, status, body, k.calls)
		}
	}
	// The next batch uses the same buffers.
	if _, body := fronttest.Answer(fronttest.Post(h, "/v1/checks", `{"checks":[{"key":"k"}]}`)); strings.Contains(body, "response") {
		t.Error(body)
	}
}

// Each result belongs to its check, although checks with an unknown tier are decided last.
func TestAMixedBatch(t *testing.T) {
	_, body := fronttest.Answer(fronttest.Post(New(config(fronttest.Limited(t, 10))), "/v1/checks", `{"checks":[
		{"key":"a","cost":1},
		{"key":"b","cost":2,"response":true,"tier":"gold"},
		{"key":"c","cost":-1,"response":true},
		{"key":"d","cost":4,"tier":"gold"},
		{"key":"e","cost":5,"response":true},
		{"key":"b","cost":6,"response":true,"tier":"silver"},
		{"key":"g","cost":7}]}`))
	want := []string{
		`"remaining":9,`, `"source":"owner"},`,
		`"remaining":8,`, `"X-RateLimit-Remaining":"8"`,
		`"field":"cost"`,
		`"field":"tier"`,
		`"remaining":5,`, `"X-RateLimit-Remaining":"5"`,
		`"remaining":2,`, `"X-RateLimit-Remaining":"2"`,
		`"remaining":3,`, `"source":"owner"}]}`,
	}
	rest := body
	for _, text := range want {
		var found bool
		_, rest, found = strings.Cut(rest, text)
		if !found {
			t.Fatalf("%s is missing or out of order in %s", text, body)
		}
	}
}
