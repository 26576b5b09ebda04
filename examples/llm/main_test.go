package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

// chat begins a call with a prompt and an answer of so many tokens.
func chat(ctx context.Context, address, customer string, prompt, answer int) (*http.Response, error) {
	body := fmt.Sprintf(`{"messages":[{"content":%q}],"max_tokens":%d}`, strings.Repeat("word", prompt), answer)
	r, _ := http.NewRequestWithContext(ctx, "POST", "http://"+address+"/v1/chat/completions", strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+customer)
	return http.DefaultClient.Do(r)
}

func TestGateway(t *testing.T) {
	model := httptest.NewServer(http.HandlerFunc(standIn))
	defer model.Close()
	to, _ := url.Parse(model.URL)
	limiter := ringlimittest.New(limits)
	server := httptest.NewServer(gateway(limiter, to))
	defer server.Close()
	ctx, hangUp := context.WithCancel(t.Context())
	defer hangUp()
	call := func(status int, customer string, prompt, answer int) io.Reader {
		t.Helper()
		response, err := chat(ctx, server.Listener.Addr().String(), customer, prompt, answer)
		if err != nil || response.StatusCode != status {
			t.Fatalf("%v, %v; want status %d", response, err, status)
		}
		return response.Body
	}
	left := func(customer string) int64 {
		v, _ := limiter.Check(t.Context(), limit.Request{Key: customer, Peek: true})
		return v.Remaining
	}

	call(401, "mallory", 1, 1)
	if events, _ := io.ReadAll(call(200, "alice", 300, 2)); !bytes.HasSuffix(events, []byte("data: [DONE]\n\n")) || left("alice") != 100_000-302 {
		t.Errorf("%d tokens are left after %s", left("alice"), events)
	}
	_, _ = io.Copy(io.Discard, call(200, "alice", 100_000, 1))
	call(429, "alice", 1, 1)

	for range 4 {
		call(200, "bob", 1, 10_000)
	}
	call(429, "bob", 1, 1)
	hangUp()
	if server.Close(); left("bob") != 100_000-4*estimate {
		t.Errorf("%d tokens are left after four calls without a usage", left("bob"))
	}
}
