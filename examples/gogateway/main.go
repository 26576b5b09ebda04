// Command gogateway is an API gateway with a node of its own. It limits each user and each address,
// refuses in its own words, and gives back what a request was charged when the backend fails.
//
//	go run ./examples/gogateway -backend http://127.0.0.1:9000
//	curl -i -H 'Authorization: Bearer demo' http://127.0.0.1:8080/
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// There is no default tier, because its rules would count a request in both checks.
var limits = rules.MustNew(
	rules.Tier("addresses", rules.PerMinute("per-address", 30).CountBy("ip")),
	rules.Tier("users", rules.PerMinute("per-user", 10)),
)

// users stands for your authentication.
var users = map[string]string{"Bearer demo": "user-1"}

// isProbe reports whether a request is a health probe. A probe that got 429 would take the gateway out of service.
func isProbe(r *http.Request) bool { return r.URL.Path == "/healthz" }

func byAddress(r *http.Request, q *limit.Request) error {
	if isProbe(r) {
		return httpfront.ErrSkip
	}
	q.Tier = "addresses"
	return nil
}

func byUser(r *http.Request, q *limit.Request) error {
	if isProbe(r) {
		return httpfront.ErrSkip
	}
	q.Tier = "users"
	q.Key = users[r.Header.Get("Authorization")] // strangers are counted by their address
	return nil
}

func gateway(limiter front.Checker, identity *httpfront.Identity, backend http.Handler) http.Handler {
	config := httpfront.Config{
		Checker:  limiter,
		Identity: identity,
		Edge:     true, // no header sets the route or the tier
		Denied: func(w http.ResponseWriter, _ *http.Request, v *limit.Verdict) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"error":"slow down","limit":%q}`, v.Rule.Name)
		},
		RefundIf: httpfront.ServerError,
	}
	config.Request = byAddress
	limitAddresses := httpfront.Middleware(config)
	config.Request = byUser
	limitUsers := httpfront.Middleware(config)
	// Addresses come first, so that bad credentials cannot flood your authentication.
	return limitAddresses(limitUsers(backend))
}

func main() {
	to := flag.String("backend", "http://127.0.0.1:9000", "where admitted requests go")
	proxies := flag.String("trusted-proxies", "", "addresses of your load balancers, with commas, or none (default: private networks)")
	flag.Parse()
	isComma := func(r rune) bool { return r == ',' }
	identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{
		TrustedProxies: strings.FieldsFunc(*proxies, isComma),
		SettingNames:   map[string]string{"trusted_proxies": "-trusted-proxies"},
	})
	if err != nil {
		log.Fatal(err)
	}
	backend, err := url.Parse(*to)
	if err != nil {
		log.Fatal(err)
	}
	node, err := ringlimit.Start(context.Background(), ringlimit.Config{Name: "gateway-1", Rules: limits}) // docs/reference/go.md has a cluster
	if err != nil {
		log.Fatal(err)
	}
	defer node.Leave(context.Background())
	log.Print(http.ListenAndServe("127.0.0.1:8080", gateway(node, identity, httputil.NewSingleHostReverseProxy(backend))))
}
