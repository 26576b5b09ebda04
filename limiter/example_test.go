package limiter_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func userID(r *http.Request) string { return r.FormValue("user") }

func routes(rl *limiter.Limiter) http.Handler {
	send := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "sent") })
	mux := http.NewServeMux()
	mux.Handle("POST /sms", rl.Limit("sms", 2, time.Hour, limiter.By(userID))(send))
	return rl.Limit("ip", 100, time.Minute)(mux)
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

func ExampleLimiter_Allow() {
	ctx := context.Background()
	rl := limiter.New(ringlimittest.New(nil))
	verdict, err := rl.Allow(ctx, "sms", 2, time.Hour, "alice")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(verdict.Allowed, verdict.Remaining)
	// Output: true 1
}
