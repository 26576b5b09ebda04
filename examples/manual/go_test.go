package manual_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/admin"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/rules"
)

// docs/reference/go.md quotes the examples in this file.

// startEmbeddedNode starts a single node on free loopback ports.
func startEmbeddedNode(limits *rules.Set) *ringlimit.Node {
	cfg := ringlimit.Config{Name: "app-1", Rules: limits, Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0"}
	node, err := ringlimit.Start(context.Background(), cfg)
	if err != nil {
		log.Fatal(err)
	}
	return node
}

func Example_embeddedCluster() {
	ctx := context.Background()
	secret := []byte(os.Getenv("CLUSTER_SECRET"))
	limits := rules.MustNew(rules.Tier("default", rules.PerMinute("per-client", 100)))

	node, err := ringlimit.Start(ctx, ringlimit.Config{
		Name:   "app-1",
		Peer:   "10.0.0.1:7702",
		Gossip: "10.0.0.1:7703",
		Join:   []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"},
		Expect: 3,
		Secret: secret,
		Rules:  limits,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Leave(context.Background())

	log.Print(http.ListenAndServe("127.0.0.1:7704", admin.Handler(node, admin.Config{})))
}

func Example_directCheck() {
	ctx := context.Background()
	set, err := rules.New(
		rules.Tier("default", rules.PerMinute("per-address", 100).CountBy("ip")),
		rules.Tier("free", rules.PerMinute("per-user", 10), rules.PerHour("exports", 2).For("POST /v1/exports")),
		rules.Client("cust_42", "free"),
	)
	if err != nil {
		log.Fatal(err)
	}
	node := startEmbeddedNode(set)
	defer node.Leave(ctx)

	verdict, err := node.Check(ctx, ringlimit.Request{Key: "cust_42", Route: "POST /v1/charges"})
	fmt.Println(verdict.Allowed, verdict.Remaining, err)
	// Output: true 9 <nil>
}

func Example_httpMiddleware() {
	node := startEmbeddedNode(nil)
	defer node.Leave(context.Background())
	userOf := func(*http.Request) string { return "alice" }
	planOf := func(*http.Request) string { return "free" }
	type completion struct{ Tokens int64 }
	generate := func(*http.Request) completion { return completion{Tokens: 812} }

	identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{TrustedProxies: []string{"private"}})
	if err != nil {
		log.Panic(err)
	}
	limited := httpfront.Middleware(httpfront.Config{
		Checker:  node,
		Identity: identity,
		Request: func(r *http.Request, q *limit.Request) error { // q already has the IP address and the route
			if r.URL.Path == "/healthz" {
				return httpfront.ErrSkip
			}
			q.Key, q.Tier = userOf(r), planOf(r)
			return nil
		},
		Denied: func(w http.ResponseWriter, r *http.Request, v *limit.Verdict) {
			fmt.Fprintln(w, "slow down")
		},
		RefundIf: httpfront.ServerError,
	})
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := generate(r)
		limiter.ReportCost(r.Context(), answer.Tokens) // the total cost; a later call replaces it
	})
	log.Print(http.ListenAndServe("127.0.0.1:8080", limited(handler)))
}
