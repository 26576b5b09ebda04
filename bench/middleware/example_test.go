package middleware

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/go-chi/chi/v5"

	"github.com/ringlimit/ringlimit/limiter"
)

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
