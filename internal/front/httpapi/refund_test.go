package httpapi_test

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

func TestRefundOnlyNamedRules(t *testing.T) {
	set, err := rules.Parse("rules.yaml", []byte(`
tiers:
  default:
    - {name: daily, always: true, algorithm: fixed_window, limit: 10, window: day}
    - {name: trial, always: true, shadow: true, algorithm: fixed_window, limit: 10, window: day}
`))
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		only         string
		status       int
		daily, trial int64 // what remains after a check for 5 units, the refund, and a check for 1 unit
	}{
		{only: `null`, status: http.StatusOK, daily: 9, trial: 9},
		{only: `["daily"]`, status: http.StatusOK, daily: 9, trial: 4},
		{only: `["trial","trial","gone"]`, status: http.StatusOK, daily: 4, trial: 9},
		{only: `["gone"]`, status: http.StatusOK, daily: 4, trial: 4},
		{only: `[]`, status: http.StatusBadRequest, daily: 4, trial: 4},
		{only: `"daily"`, status: http.StatusBadRequest, daily: 4, trial: 4},
	} {
		checker := ringlimittest.New(set)
		if _, err := checker.Check(t.Context(), limit.Request{Key: "ann", Cost: 5}); err != nil {
			t.Fatal(err)
		}

		r := httptest.NewRequest(http.MethodPost, "/v1/refund", strings.NewReader(`{"key":"ann","cost":5,"only":`+test.only+`}`))
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		httpapi.New(httpapi.Config{Checker: fronttest.Node(checker)}).ServeHTTP(w, r)

		v, err := checker.Check(t.Context(), limit.Request{Key: "ann"})
		if err != nil {
			t.Fatal(err)
		}
		remaining := map[string]int64{}
		for _, l := range v.Limits() {
			remaining[l.Rule.Name] = l.Remaining
		}
		if w.Code != test.status || !maps.Equal(remaining, map[string]int64{"daily": test.daily, "trial": test.trial}) {
			t.Errorf("%+v: got %d %s, and %v remains", test, w.Code, w.Body, remaining)
		}
	}
}

func TestDecisionNamesTheKindsOfRules(t *testing.T) {
	set, err := rules.Parse("rules.yaml", []byte(`
tiers:
  default:
    - {name: daily, always: true, algorithm: fixed_window, limit: 10, window: day}
    - {name: address, always: true, by: [ip], algorithm: fixed_window, limit: 10, window: day}
    - {name: paced, always: true, algorithm: leaky_bucket, limit: 1, window: 1s, burst: 5}
`))
	if err != nil {
		t.Fatal(err)
	}
	h := httpapi.New(httpapi.Config{Checker: fronttest.Node(ringlimittest.New(set))})
	for _, step := range []struct{ body, want string }{
		{`"key":"ann"`, `"per_address":[],"response"`},
		{`"key":"bob","ip":"192.0.2.1"`, `"per_address":["address"],"response"`},
		{`"key":"bob","ip":"192.0.2.1"`, `"per_address":["address"],"delayed":["paced"],"response"`},
		{`"key":"eve","ip":"192.0.2.1","cost":11`, `"per_address":["address"],"response"`},
	} {
		r := httptest.NewRequest(http.MethodPost, "/v1/check", strings.NewReader(`{"response":true,`+step.body+`}`))
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if !json.Valid(w.Body.Bytes()) || !strings.Contains(w.Body.String(), step.want) {
			t.Errorf("%s: got %s, want it to contain %s", step.body, w.Body, step.want)
		}
	}
}
