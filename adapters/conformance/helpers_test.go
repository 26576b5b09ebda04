package conformance

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

type response struct {
	status int
	header http.Header
	body   string
}

// post sends a JSON string with the API key "k". header lists more names and values.
func post(t *testing.T, url string, header ...string) response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(`"hello"`))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("X-Api-Key", "k")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	return send(t, r)
}

func send(t *testing.T, r *http.Request) response {
	t.Helper()
	got, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer got.Body.Close()
	body, err := io.ReadAll(got.Body)
	if err != nil {
		t.Fatal(err)
	}
	got.Header.Del("Date")
	return response{got.StatusCode, got.Header, string(body)}
}

func (r response) withoutLimitHeaders() response {
	r.header = r.header.Clone()
	for name := range r.header {
		if front.IsLimitHeader(name) {
			delete(r.header, name)
		}
	}
	return r
}

func expect(t *testing.T, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func succeed(call) (int, error) { return http.StatusOK, nil }

func noJitter() float64 { return 0 }

func isSuccess(status int) bool { return status < http.StatusBadRequest }

func limiterWith(list ...rules.Rule) *ringlimittest.Limiter {
	return ringlimittest.New(rules.MustNew(rules.Tier("default", list...)))
}

// holding returns a limiter with estimated tokens, one slot, and calls that are counted at once.
func holding() *ringlimittest.Limiter { return limiterWith(holdingRules()...) }

func holdingRules() []rules.Rule {
	tokens := rules.PerHour("tokens", 1000)
	tokens.Estimate = 100
	return []rules.Rule{tokens, rules.AtOnce("slots", 1), rules.PerHour("calls", 10)}
}

// usage returns the tokens, slots and calls that the key "k" has used.
func usage(l front.Checker) string {
	v, _ := l.Check(context.Background(), limit.Request{Key: "k", Peek: true})
	used := map[string]int64{}
	for _, l := range v.Limits() {
		used[l.Rule.Name] = l.Limit - l.Remaining
	}
	return fmt.Sprint(used["tokens"], used["slots"], used["calls"])
}

// expectUsage waits for a usage, because a request may end after its client has received the response.
func expectUsage(t *testing.T, l front.Checker, want string) {
	t.Helper()
	deadline := time.Now().Add(10 * time.Second)
	for usage(l) != want && time.Now().Before(deadline) {
		time.Sleep(time.Millisecond)
	}
	expect(t, "tokens, slots and calls", usage(l), want)
}
