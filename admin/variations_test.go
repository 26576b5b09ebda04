package admin_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/admin"
)

// Each request has the Content-Type of one common client, and [] for an empty map, as PHP writes it.
func TestOrdinaryVariationsOfJSON(t *testing.T) {
	node := start()
	defer node.Leave(context.Background())
	const token = "0123456789abcdef"
	h := admin.Handler((*ringlimit.Node)(node.Handle()), admin.Config{Token: []byte(token)})
	steps := []struct{ method, path, body, want string }{
		{"PUT", "/v1/limits/default", `{"name":"all","algorithm":"sliding_window_log","limit":5,"window_s":3600}`, `"all"`},
		{"PUT", "/v1/clients/ann", `{"tier":"default","overrides":[]}`, `"default"`},
		{"PATCH", "/v1/clients/ann", `{"overrides":{"all":{"limit":9}}}`, `"limit":9`},
		{"PATCH", "/v1/clients/ann", `{"overrides":[]}`, `"limit":9`},
		{"PATCH", "/v1/clients/ann", `{"overrides":{"all":[]}}`, `"limit":9`},
		{"PUT", "/v1/blocked/ip=192.0.2.1", `[]`, ""},
		{"POST", "/v1/usage", `{"key":"ann","attributes":[ ]}`, `"limit":9`},
		{"POST", "/v1/reset", `{"key":"ann","attributes":[]}`, `"all"`},
		{"POST", "/v1/lookup", "\ufeff" + `{"key":"ann","attributes":[]}`, `"limit":9`},
		{"POST", "/v1/lookup/reset", `{"subject":{"kind":"key","name":"ann"},"by":[]}`, ""},
	}
	for _, contentType := range []string{"application/json; charset=utf8", "application/json; utf-8", "Application/JSON;"} {
		for _, step := range steps {
			r := httptest.NewRequest(step.method, step.path, strings.NewReader(step.body))
			r.Header.Set("Authorization", "Bearer "+token)
			r.Header.Set("Content-Type", contentType)
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			if w.Code >= http.StatusBadRequest || !strings.Contains(w.Body.String(), step.want) {
				t.Errorf("%s %s %s as %s: %d %s", step.method, step.path, step.body, contentType, w.Code, w.Body)
			}
		}
	}
}
