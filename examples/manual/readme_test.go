package manual_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/ringlimit/ringlimit/limiter"
)

// The README quotes this example.
func Example_readme() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	outbox := make(chan string, 3)
	userID := func(r *http.Request) string { return r.Header.Get("X-User") }
	queueSMS := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { outbox <- userID(r) })
	deliverNextSMS := func() {
		fmt.Println("delivered a message of", <-outbox)
		if len(outbox) == 0 {
			stop()
		}
	}
	mux := http.NewServeMux()

	rl, err := limiter.Open(ctx)
	if err != nil {
		log.Panic(err)
	}
	defer rl.Close()

	perIP := rl.Policy("ip", 100, time.Minute)
	perUser := rl.Policy("sms", 2, time.Hour, limiter.By(userID))
	mux.Handle("POST /sms", perIP.Handler(perUser.Handler(queueSMS)))
	mux.Handle("GET /readyz", rl.Readiness()) // probes stay outside the limits

	for range 3 {
		request := httptest.NewRequest(http.MethodPost, "/sms", nil)
		request.Header.Set("X-User", "alice")
		response := httptest.NewRecorder()
		mux.ServeHTTP(response, request)
		fmt.Println(response.Code)
	}

	provider := rl.Policy("provider", 10, time.Second)
	for provider.Wait(ctx, "sms") == nil { // a worker waits until the provider's limit has room
		deliverNextSMS()
	}
	// Output:
	// 200
	// 200
	// 429
	// delivered a message of alice
	// delivered a message of alice
}
