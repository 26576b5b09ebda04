package admin_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/admin"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/limit"
)

func start() *node.Node {
	node, err := node.Start(context.Background(), node.Config{Name: "gateway-1", Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0"})
	if err != nil {
		log.Fatal(err)
	}
	return node
}

const oneRule = `{"name":"all","algorithm":"token_bucket","limit":500,"window_s":60}`

func ExampleHandler() {
	node := start()
	defer node.Leave(context.Background())
	server := httptest.NewServer(admin.Handler((*ringlimit.Node)(node.Handle()), admin.Config{}))
	defer server.Close()

	put, _ := http.NewRequest("PUT", server.URL+"/v1/limits/default", strings.NewReader(oneRule))
	put.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(put)
	if err != nil {
		log.Fatal(err)
	}
	response.Body.Close()
	verdict, _ := node.Check(context.Background(), limit.Request{Key: "cust_42"})
	fmt.Println(response.Status, verdict.Remaining)
	// Output: 201 Created 499
}

func TestWhoIsAnswered(t *testing.T) {
	node := start()
	defer node.Leave(context.Background())
	for _, path := range []string{"/", "/v1/limits"} {
		r, w := httptest.NewRequest("GET", "http://localhost"+path, nil), httptest.NewRecorder()
		r.RemoteAddr = "127.0.0.1:1"
		r.Header.Set("X-Forwarded-For", "192.0.2.1")
		admin.Handler((*ringlimit.Node)(node.Handle()), admin.Config{}).ServeHTTP(w, r)
		if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "admin.Config.Token") {
			t.Errorf("%s through a proxy: %d %.200s", path, w.Code, w.Body)
		}
	}
	const token, local, remote = "0123456789abcdef", "127.0.0.1:1", "192.0.2.1:1"
	for _, test := range []struct {
		token, shown, from, method, path string
		status                           int
		body                             string
	}{
		{"", "", local, "GET", "/v1/members", 200, "gateway-1"},
		{"", "", local, "GET", "/v1/status", 200, "gateway-1"},
		{"", "", local, "GET", "/metrics", 200, "ringlimit_"},
		{"", "", local, "GET", "/", 200, "<html"},
		{"", "", remote, "GET", "/v1/members", 403, "without a token"},
		{"", "", remote, "PUT", "/v1/limits/free", 403, "without a token"},
		{"", "", local, "POST", "/v1/reset", 400, "name"},
		{"", "", remote, "POST", "/v1/reset", 403, "without a token"},
		{token, "", local, "POST", "/v1/check", 401, ""},
		{token, token, remote, "POST", "/v1/usage", 400, "name"},
		{token, "", local, "GET", "/v1/members", 401, ""},
		{token, "wrong", remote, "PUT", "/v1/limits/free", 401, ""},
		{token, token, remote, "PUT", "/v1/limits/free", 201, "500"},
	} {
		r, w := httptest.NewRequest(test.method, "http://localhost"+test.path, strings.NewReader(oneRule)), httptest.NewRecorder()
		r.RemoteAddr = test.from
		r.Header.Set("Content-Type", "application/json")
		if test.shown != "" {
			r.Header.Set("Authorization", "Bearer "+test.shown)
		}
		admin.Handler((*ringlimit.Node)(node.Handle()), admin.Config{Token: []byte(test.token)}).ServeHTTP(w, r)
		if w.Code != test.status || !strings.Contains(w.Body.String(), test.body) {
			t.Errorf("%+v: %d %.200s", test, w.Code, w.Body)
		}
	}
}
