package middleware

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/go-chi/chi/v5"

	"github.com/ringlimit/ringlimit/limiter"
)

// The README and docs/go.md quote this example. It is in this module so that the main module does not require chi.
func Example_chi() {
	auth := func(next http.Handler) http.Handler { return next }
	userID := func(r *http.Request) string { return r.FormValue("user") }
	send := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "sent") }
	r := chi.NewRouter()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	proxies := limiter.TrustedProxies("private") // your load balancer; without this, all its clients share one limit
	rl, err := limiter.Open(ctx, proxies)        // runs alone, or joins a cluster if RINGLIMIT_JOIN is set
	if err != nil {
		log.Fatal(err)
	}
	defer rl.Close() // hands the counters over to the other replicas

	isProbe := func(r *http.Request) bool { return r.URL.Path == "/healthz" || r.URL.Path == "/readyz" }
	r.Use(rl.Limit("ip", 100, time.Minute, limiter.Skip(isProbe)))
	r.With(auth, rl.Limit("sms", 2, time.Hour, limiter.By(userID))).Post("/sms", send)

	server := &http.Server{Addr: ":8080", Handler: r}
	go func() {
		log.Print(server.ListenAndServe())
		stop()
	}()
	<-ctx.Done() // without this, SIGTERM would end the program before Close
	grace, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	server.Shutdown(grace)
}

func TestLimitsWithChi(t *testing.T) {
	rl, err := limiter.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer rl.Close()
	userID := func(r *http.Request) string { return r.FormValue("user") }
	r := chi.NewRouter()
	r.Use(rl.Limit("ip", 100, time.Minute))
	r.With(rl.Limit("sms", 2, time.Hour, limiter.By(userID))).Post("/sms", func(http.ResponseWriter, *http.Request) {})

	var got []int
	for _, user := range []string{"ann", "ann", "ann", "bob"} {
		response := httptest.NewRecorder()
		r.ServeHTTP(response, httptest.NewRequest("POST", "/sms?user="+user, nil))
		got = append(got, response.Code)
	}
	if want := []int{200, 200, 429, 200}; !slices.Equal(got, want) {
		t.Errorf("got the statuses %v, want %v", got, want)
	}
}
