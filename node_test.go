package ringlimit_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/rules"
)

// The middleware finds the lists through a method that programs do not see.
func TestBansApplyToRequestsWithoutAKey(t *testing.T) {
	set := rules.MustNew(rules.Blocked(rules.ListEntry{IP: "192.0.2.1"}))
	node, err := ringlimit.Start(t.Context(), ringlimit.Config{Name: "a", Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0", Rules: set})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Leave(context.Background())
	identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{Key: []string{"header:X-API-Key"}, Missing: "allow"})
	if err != nil {
		t.Fatal(err)
	}
	wrapper := new(struct{ *ringlimit.Node })
	middlewares := map[string]func(http.Handler) http.Handler{
		"the node":  httpfront.Middleware(httpfront.Config{Checker: node, Identity: identity}),
		"a wrapper": httpfront.Middleware(httpfront.Config{Checker: wrapper, Identity: identity}),
	}
	wrapper.Node = node // a program may build its routes before it starts the node
	for name, limited := range middlewares {
		handler := limited(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		for address, want := range map[string]int{"192.0.2.1:1": http.StatusTooManyRequests, "192.0.2.2:1": http.StatusOK} {
			r := httptest.NewRequest(http.MethodGet, "/", nil)
			r.RemoteAddr = address
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, r)
			if w.Code != want {
				t.Errorf("%s answers %s with %d, want %d", name, address, w.Code, want)
			}
		}
	}
}
