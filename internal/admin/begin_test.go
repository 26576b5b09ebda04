package admin

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// Only a POST by somebody who may change the rules has the node begin. This node already serves, so it answers 409.
func TestWhoMayHaveItBegin(t *testing.T) {
	n := startNode(t)
	bearer := "Authorization: Bearer " + token
	for _, test := range []struct {
		method  string
		cfg     Config
		headers []string
		status  int
		by      string
	}{
		{"POST", Config{}, nil, 409, "unauthenticated caller at 127.0.0.1:5555"},
		{"POST", Config{}, []string{"Origin: http://evil.example"}, 403, ""},
		{"POST", Config{}, []string{"Host: evil.example"}, 403, ""},
		{"POST", Config{Token: []byte(token)}, nil, 401, ""},
		{"POST", Config{Token: []byte(token)}, []string{bearer}, 409, "admin token from 127.0.0.1:5555"},
		{"POST", Config{Token: []byte(token), Private: true}, nil, 401, ""},
		{"POST", Config{Token: []byte(token), Private: true}, []string{bearer + "0"}, 401, ""},
		{"POST", Config{Token: []byte(token), Private: true}, []string{bearer}, 409, "admin token from 127.0.0.1:5555"},
		{"GET", Config{}, nil, 405, ""},
		{"HEAD", Config{}, nil, 405, ""},
		{"PUT", Config{}, nil, 405, ""},
	} {
		before := n.audit.String()
		w := call(n.handler(test.cfg), test.method, "/v1/begin", "", test.headers...)
		_, by, _ := strings.Cut(strings.TrimPrefix(n.audit.String(), before), " by=")
		by = strings.Trim(by, "\"\n")
		if w.Code != test.status || by != test.by {
			t.Errorf("%s %v: %d, asked by %q; want %d, %q", test.method, test.headers, w.Code, by, test.status, test.by)
		}
		if w.Code == 405 && w.Header().Get("Allow") != "POST" {
			t.Errorf("%s may be %q", test.method, w.Header().Get("Allow"))
		}
	}
	if got, want := encoded(t, Begun{"n1", []string{"n1", "n2"}}), `{"node":"n1","members":["n1","n2"]}`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// A node that cannot begin yet is asked for as long as a client waits, and no longer.
func TestBeginIsAnsweredInTime(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		begin := func(ctx context.Context) error {
			<-ctx.Done()
			return errors.New("waits for n3")
		}
		h := post(func(_ http.ResponseWriter, r *http.Request) error { return awaitBegin(r.Context(), begin) })
		began := time.Now()
		w := call(h, "POST", "/v1/begin", "")
		if took := time.Since(began); w.Code != 503 || took != BeginTime {
			t.Errorf("%d %s after %v", w.Code, w.Body, took)
		}
	})
}
