package ringlimittest_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

func TestAnUnusableRouteDoesNotEvadeTheLists(t *testing.T) {
	l := ringlimittest.New(rules.MustNew(rules.Blocked(rules.ListEntry{Route: "/admin/"}), rules.Exempt(rules.ListEntry{Route: "/healthz"})))
	long := strings.Repeat("a", limit.MaxRouteBytes)
	for name, c := range map[string]struct {
		missing   string
		proxyURI  string
		clientURI []string
		want      int
	}{
		"long and blocked":      {"allow", "/admin/" + long, nil, 429},
		"long with dots":        {"allow", "/" + long + "/../admin/a", nil, 429},
		"long":                  {"allow", "/" + long, nil, 200},
		"contradicted, blocked": {"allow", "/admin/a", []string{"/"}, 429},
		"repeated, blocked":     {"allow", "/admin/a", []string{"/", "/"}, 429},
		"contradicted":          {"allow", "/a", []string{"/b"}, 200},
		"made up to be exempt":  {"deny", "/a", []string{"/healthz"}, 429},
	} {
		identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{Key: []string{"header:X-API-Key"}, Missing: c.missing})
		if err != nil {
			t.Fatal(err)
		}
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/authorize", nil)
		r.Header = http.Header{
			"X-Original-Method": {"GET"}, "X-Original-Uri": {c.proxyURI},
			"X-Forwarded-Method": {"GET"}, "X-Forwarded-Uri": c.clientURI,
		}
		w := httptest.NewRecorder()
		httpapi.New(httpapi.Config{Checker: fronttest.Node(l), Identity: (*gate.Identity)(identity)}).ServeHTTP(w, r)
		if w.Code != c.want {
			t.Errorf("%s: got status %d, want %d", name, w.Code, c.want)
		}
	}
}
