package middleware

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/go-chi/chi/v5"

	"github.com/ringlimit/ringlimit/limiter"
)

// The README and docs/go.md quote this example. It is in this module so that the main module does not require chi.
func Example_chi() {
	ctx := context.Background()
	auth := func(next http.Handler) http.Handler { return next }
	userID := func(r *http.Request) string { return r.FormValue("user") }
	send := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "sent") }
	r := chi.NewRouter()

	rl, err := limiter.Open(ctx) // alone, or a member of a cluster, as the RINGLIMIT_ variables say
	if err != nil {
		log.Fatal(err)
	}
	defer rl.Close() // hands the counters over to the other replicas

	r.Use(rl.Limit("ip", 100, time.Minute))
	r.With(auth, rl.Limit("sms", 2, time.Hour, limiter.By(userID))).Post("/sms", send)

	for _, user := range []string{"ann", "ann", "ann", "bob"} {
		response := httptest.NewRecorder()
		r.ServeHTTP(response, httptest.NewRequest("POST", "/sms?user="+user, nil))
		fmt.Println(user, response.Code)
	}
	// Output:
	// ann 200
	// ann 200
	// ann 429
	// bob 200
}
