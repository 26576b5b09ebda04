package admin

import (
	"context"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// Only a POST by somebody who may change the rules has the node begin.
func TestWhoMayHaveItBegin(t *testing.T) {
	bearer := "Authorization: Bearer " + token
	for _, test := range []struct {
		method  string
		cfg     Config
		headers []string
		status  int
		by      []Author
	}{
		{"POST", Config{}, nil, 200, []Author{{Address: "127.0.0.1:5555"}}},
		{"POST", Config{}, []string{"Origin: http://evil.example"}, 403, nil},
		{"POST", Config{}, []string{"Host: evil.example"}, 403, nil},
		{"POST", Config{Token: []byte(token)}, nil, 401, nil},
		{"POST", Config{Token: []byte(token)}, []string{bearer}, 200, []Author{{Address: "127.0.0.1:5555", Token: true}}},
		{"POST", Config{Token: []byte(token), Private: true}, nil, 401, nil},
		{"POST", Config{Token: []byte(token), Private: true}, []string{bearer + "0"}, 401, nil},
		{"POST", Config{Token: []byte(token), Private: true}, []string{bearer}, 200, []Author{{Address: "127.0.0.1:5555", Token: true}}},
		{"GET", Config{}, nil, 405, nil},
		{"HEAD", Config{}, nil, 405, nil},
		{"PUT", Config{}, nil, 405, nil},
	} {
		c := &cluster{begin: func(context.Context) error { return nil }}
		test.cfg.Cluster, test.cfg.Rules, test.cfg.Metrics, test.cfg.Begin = c, &store{}, metrics, c.Begin
		w := call(New(test.cfg), test.method, "/v1/begin", "", test.headers...)
		if w.Code != test.status || !slices.Equal(c.begun, test.by) {
			t.Errorf("%s %v: %d, asked by %v; want %d, %v", test.method, test.headers, w.Code, c.begun, test.status, test.by)
		}
		if want := `{"node":"n1","members":["n1","n2"]}`; w.Code == 200 && w.Body.String() != want {
			t.Errorf("%s, want %s", w.Body, want)
		}
		if w.Code == 405 && w.Header().Get("Allow") != "POST" {
			t.Errorf("%s may be %q", test.method, w.Header().Get("Allow"))
		}
	}
	if w := call(New(Config{Cluster: &cluster{}, Rules: &store{}, Metrics: metrics}), "POST", "/v1/begin", ""); w.Code != 404 {
		t.Errorf("a server without Begin: %d", w.Code)
	}
}

// A node that cannot begin yet is asked for as long as a client waits, and no longer.
func TestBeginIsAnsweredInTime(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := &cluster{begin: func(ctx context.Context) error {
			<-ctx.Done()
			return front.NewProblem(http.StatusServiceUnavailable, "", "waits for n3")
		}}
		began := time.Now()
		w := call(newDoor(c), "POST", "/v1/begin", "")
		if took := time.Since(began); w.Code != 503 || took != BeginTime {
			t.Errorf("%d %s after %v", w.Code, w.Body, took)
		}
	})
}
