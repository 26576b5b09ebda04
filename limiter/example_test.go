package limiter_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"time"

	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func userID(r *http.Request) string { return r.FormValue("user") }

func routes(rl *limiter.Limiter) http.Handler {
	send := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "sent") })
	mux := http.NewServeMux()
	mux.Handle("POST /sms", rl.Limit("sms", 2, time.Hour, limiter.By(userID))(send))
	isProbe := func(r *http.Request) bool { return r.URL.Path == "/healthz" || r.URL.Path == "/readyz" }
	return rl.Limit("ip", 100, time.Minute, limiter.Skip(isProbe))(mux)
}

func ExampleNew() {
	clock := ringlimittest.New(nil)
	app := routes(limiter.New(clock))
	post := func() int {
		response := httptest.NewRecorder()
		app.ServeHTTP(response, httptest.NewRequest("POST", "/sms?user=alice", nil))
		return response.Code
	}
	fmt.Println(post(), post(), post())
	clock.Advance(2 * time.Hour)
	fmt.Println(post())
	// Output:
	// 200 200 429
	// 200
}

func ExampleLimiter_Admin() {
	rl, err := limiter.Open(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	defer rl.Close()
	if err := rl.ServeAdmin("127.0.0.1:7704"); err != nil {
		log.Print(err)
	}
}

func ExampleLimiter_Rules() {
	rl := limiter.New(ringlimittest.New(nil))
	handler := routes(rl)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {}) // probes stay outside the rules
	mux.Handle("/", rl.RulesHandler(handler))
	log.Print(http.ListenAndServe("127.0.0.1:8080", mux))
}

func ExampleByIP() {
	ctx := context.Background()
	rl, err := limiter.Open(ctx, limiter.ClientIPHeader("CF-Connecting-IP"))
	if err != nil {
		log.Fatal(err)
	}
	defer rl.Close()
	byPage := limiter.ByIP(func(r *http.Request, ip netip.Addr) string { return ip.String() + " " + r.URL.Path })
	mux := http.NewServeMux()
	mux.Handle("GET /pages/", rl.Limit("pages", 10, time.Minute, byPage)(http.FileServer(http.Dir("site"))))
	log.Print(http.ListenAndServe("127.0.0.1:8080", mux))
}

// A request that the inner limit denies does not use the outer quota.
func ExamplePolicy_Handler_nested() {
	rl := limiter.New(ringlimittest.New(nil))
	daily := rl.Policy("daily", 1000, 24*time.Hour, limiter.By(userID))
	burst := rl.Policy("burst", 10, time.Second, limiter.By(userID))
	handler := daily.Handler(burst.Handler(http.HandlerFunc(hello)))
	for range 100 {
		handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/?user=alice", nil))
	}
	verdict, err := daily.Peek(context.Background(), "alice")
	fmt.Println(verdict.Remaining, err)
	// Output: 990 <nil>
}
