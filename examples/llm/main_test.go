package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/examples/llm/fakemodel"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

const (
	modelKey     = "gateway-key"
	monthlyLimit = 1_000_000
)

// chat begins a streaming call with a prompt and an answer of so many tokens.
func chat(ctx context.Context, address, customer string, prompt, answer int) (*http.Response, error) {
	body := fmt.Sprintf(`{"messages":[{"content":%q}],"max_tokens":%d,"stream":true}`, strings.Repeat("word", prompt), answer)
	r, _ := http.NewRequestWithContext(ctx, "POST", "http://"+address+"/v1/chat/completions", strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+customer)
	return http.DefaultClient.Do(r)
}

// startGateway returns a gateway in front of the model, and its limiter, whose clock is frozen.
func startGateway(t *testing.T, model *httptest.Server) (*httptest.Server, *ringlimittest.Limiter) {
	to, _ := url.Parse(model.URL)
	limiter := ringlimittest.New(limits)
	server := httptest.NewServer(gateway(limiter, nil, proxy{model: to, apiKey: modelKey}))
	t.Cleanup(server.Close)
	return server, limiter
}

// monthlyUsage returns the tokens that a customer has used or holds.
func monthlyUsage(ctx context.Context, limiter *ringlimittest.Limiter, customer string) (int64, error) {
	verdict, err := limiter.Check(ctx, limit.Request{Key: customer, Peek: true})
	for _, decision := range verdict.Limits() {
		if decision.Rule.Name == "monthly" {
			return monthlyLimit - decision.Remaining, nil
		}
	}
	return 0, fmt.Errorf("no monthly limit in %+v: %w", verdict, err)
}

func TestGateway(t *testing.T) {
	model := httptest.NewServer(fakemodel.Handler())
	defer model.Close()
	server, limiter := startGateway(t, model)
	call := func(status int, customer string, prompt, answer int) io.Reader {
		t.Helper()
		response, err := chat(t.Context(), server.Listener.Addr().String(), customer, prompt, answer)
		if err != nil || response.StatusCode != status {
			t.Fatalf("%v, %v; want status %d", response, err, status)
		}
		return response.Body
	}

	call(401, "mallory", 1, 1)
	io.Copy(io.Discard, call(200, "alice", 300, 2))
	if used, err := monthlyUsage(t.Context(), limiter, "alice"); used != 302 {
		t.Errorf("charged %d tokens, want 302; error %v", used, err)
	}
	io.Copy(io.Discard, call(200, "alice", 100_000, 1))
	call(429, "alice", 1, 1)

	for range 4 {
		call(200, "bob", 1, 10_000)
	}
	call(429, "bob", 1, 1)
	model.CloseClientConnections()
	server.Close() // waits for the calls to end
	if used, err := monthlyUsage(t.Context(), limiter, "bob"); used != 4*estimate {
		t.Errorf("charged %d tokens for four streams that broke, want their estimates; error %v", used, err)
	}
}

func TestAddressesAreLimitedBeforeAuthentication(t *testing.T) {
	handler := gateway(ringlimittest.New(limits), nil, proxy{})
	expect := func(address, forwardedFor string, status int) {
		t.Helper()
		r := httptest.NewRequest("POST", "/v1/messages", nil)
		r.RemoteAddr = address + ":1234"
		r.Header.Set("X-Forwarded-For", forwardedFor)
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		if w.Code != status {
			t.Fatalf("%s got status %d, want %d", address, w.Code, status)
		}
	}
	for range callsPerAddress {
		expect("192.0.2.1", "192.0.2.2", 401)
	}
	expect("192.0.2.1", "192.0.2.3", 429)
	expect("192.0.2.2", "192.0.2.1", 401)
}

func TestUnreachableModelCostsNothing(t *testing.T) {
	model := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer model.Close()
	server, limiter := startGateway(t, model)
	response, err := chat(t.Context(), server.Listener.Addr().String(), "alice", 1, 1)
	if err != nil || response.StatusCode != http.StatusBadGateway {
		t.Fatalf("%v, %v; want status 502", response, err)
	}
	server.Close()
	if used, err := monthlyUsage(t.Context(), limiter, "alice"); used != 0 || err != nil {
		t.Errorf("charged %d tokens; error %v", used, err)
	}
}

func TestAskForUsage(t *testing.T) {
	const chatPath, refused = "/v1/chat/completions", ""
	for _, test := range []struct{ path, body, want string }{
		{chatPath, `{"model": "m"}`, `{"model": "m"}`},
		{chatPath, `{"stream": false}`, `{"stream": false}`},
		{chatPath, `{"stream": true}`, `{"stream":true,"stream_options":{"include_usage":true}}`},
		{chatPath, `{"stream":1,"stream_options":null}`, `{"stream":1,"stream_options":{"include_usage":true}}`},
		{chatPath, `{"stream":true,"stream_options":{"a":1,"include_usage":false}}`, `{"stream":true,"stream_options":{"a":1,"include_usage":true}}`},
		{chatPath, `{"stream":true, "stream_options":{"include_usage":true}}`, `{"stream":true, "stream_options":{"include_usage":true}}`},
		{chatPath, `[]`, refused},
		{"/v1/messages", `{"stream": true}`, `{"stream": true}`},
		{"/v1/responses", `{"background": true}`, refused},
	} {
		got, added, err := askForUsage(test.path, []byte(test.body))
		if string(got) != test.want || (err != nil) != (test.want == refused) {
			t.Errorf("%s: got %s, %v; want %s", test.body, got, err, test.want)
		}
		if err == nil && added != (test.want != test.body) {
			t.Errorf("%s: added is %v", test.body, added)
		}
	}
}
