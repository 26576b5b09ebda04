package ringlimit_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/rules"
)

const exampleRules = `
tiers:
  default:
    - {name: global, algorithm: sliding_window_log, limit: 2, window: 60s}
`

// alone starts a node on free ports of the loopback interface.
func alone(name string, join ...string) *ringlimit.Node {
	set, err := rules.Parse("rules.yaml", []byte(exampleRules))
	if err != nil {
		log.Fatal(err)
	}
	node, err := ringlimit.Start(context.Background(), ringlimit.Config{
		Name:   name,
		Rules:  set,
		Peer:   "127.0.0.1:0",
		Gossip: "127.0.0.1:0",
		Join:   join,
	})
	if err != nil {
		log.Fatal(err)
	}
	return node
}

// A program that serves HTTP and limits its clients.
func Example() {
	serve := func(ctx context.Context, handler http.Handler) error {
		set := rules.MustNew(rules.Tier("default", rules.PerMinute("all", 100)))
		node, err := ringlimit.Start(ctx, ringlimit.Config{Name: "gateway-1", Rules: set})
		if err != nil {
			return err
		}
		defer node.Leave(context.Background())
		return http.ListenAndServe(":8080", node.Middleware(handler))
	}
	log.Fatal(serve(context.Background(), http.NotFoundHandler()))
}

// Two nodes in one process: whichever is asked, one counter is charged.
func ExampleStart() {
	first := alone("first")
	second := alone("second", first.GossipAddr())
	defer first.Leave(context.Background())
	defer second.Leave(context.Background())

	fmt.Println(second.Serving())
	// Output: <nil>
}

func ExampleNode_Check() {
	node := alone("node")
	defer node.Leave(context.Background())
	for range 3 {
		verdict, err := node.Check(context.Background(), ringlimit.Request{Key: "cust_42", Route: "POST /v1/charges"})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(verdict.Allowed, verdict.Remaining)
	}
	// Output:
	// true 1
	// true 0
	// false 0
}

// Outgoing calls, at most 50 a second from all nodes together.
func ExampleNode_Wait() {
	node, err := ringlimit.Start(context.Background(), ringlimit.Config{
		Name: "worker-1", Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0",
		Rules: rules.MustNew(rules.Tier("default", rules.Paced("payments", 50, time.Second, 1000))),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Leave(context.Background())
	for i := range 3 {
		if err := node.Wait(context.Background(), ringlimit.Request{Key: "stripe"}); err != nil {
			log.Fatal(err)
		}
		fmt.Println("call", i)
	}
	// Output:
	// call 0
	// call 1
	// call 2
}

func ExampleNode_Middleware() {
	node := alone("node")
	defer node.Leave(context.Background())
	handler := node.Middleware(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "hello")
	}))
	for range 3 {
		r := httptest.NewRequest("GET", "/", nil)
		r.Header.Set("X-API-Key", "cust_42")
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		fmt.Println(w.Code, w.Header().Get("RateLimit"))
	}
	// Output:
	// 200 "global";a=1;w=60;r=1;t=60
	// 200 "global";a=0;w=60;r=0;t=60
	// 429 "global";a=0;w=60;r=0;t=60
}

func ExampleNode_Leave() {
	node := alone("node")
	if err := node.Leave(context.Background()); err != nil {
		log.Fatal(err)
	}
	fmt.Println(node.Ready())
	// Output: draining
}
