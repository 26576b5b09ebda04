package gateways

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// node stands in for a ringlimit node. It records the requests, and the test decides how it
// responds.
type node struct {
	*http.Server
	mu     sync.Mutex
	answer http.HandlerFunc
	asked  []gatewayRequest
}

// gatewayRequest is the request of a gateway.
type gatewayRequest struct {
	*http.Request
	body string
}

// route returns the route that ringlimit reads from the request.
func (q gatewayRequest) route() string {
	for _, by := range []string{"X-Forwarded-", "X-Original-"} {
		if method := q.Header.Get(by + "Method"); method != "" {
			return method + " " + q.Header.Get(by+"Uri")
		}
	}
	return q.Method + " " + strings.TrimPrefix(q.RequestURI, "/v1/authorize")
}

// nearest returns the address that ringlimit finds in X-Forwarded-For.
func (q gatewayRequest) nearest() string {
	hops := strings.Fields(strings.ReplaceAll(q.Header.Get("X-Forwarded-For"), ",", " "))
	if n := len(hops); n > 1 && hops[n-1] == "127.0.0.1" { // the gateway itself, which is trusted
		hops = hops[:n-1]
	}
	return hops[len(hops)-1]
}

func (n *node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	n.mu.Lock()
	if r.URL.Path != "/readyz" {
		n.asked = append(n.asked, gatewayRequest{r, string(body)})
	}
	answer := n.answer
	n.mu.Unlock()
	answer(w, r)
}

func (n *node) does(answer http.HandlerFunc) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.answer = answer
}

// How a node may respond.
func admits(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("RateLimit", `"x";r=1;t=1`)
	w.Header().Set("RateLimit-Policy", `"x";q=1;w=1`)
}

func joins(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) }

// denies is the response for a rule with on_failure: deny.
func denies(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("RateLimit-Policy", `"x";q=1;w=1`)
	status, err := strconv.Atoi(r.URL.Query().Get("deny_status"))
	if err != nil {
		status = 503
	}
	if r.URL.Path != "/readyz" {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(status)
		io.WriteString(w, "{}")
	}
}

func breaks(_ http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/readyz" {
		panic(http.ErrAbortHandler)
	}
}

func hangs(_ http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/readyz" {
		<-r.Context().Done() // until the gateway gives up
	}
}

// stage is a gateway in front of three such nodes.
type stage struct {
	running
	nodes  [3]*node
	client *client
}

func (g *gateway) stage(t *testing.T, l *land, whenGone string) *stage {
	s := &stage{client: l.client(t)}
	var at []string
	for i := range s.nodes {
		n := &node{answer: admits}
		n.Server = &http.Server{Handler: n}
		at = append(at, l.serve(t, n.Server))
		s.nodes[i] = n
	}
	app := l.serve(t, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Write(body)
	})})
	s.running = g.start(t, l, whenGone, app, at...)
	return s
}

// asked returns the requests that the nodes got since the previous call.
func (s *stage) asked() (all []gatewayRequest) {
	for _, n := range s.nodes {
		n.mu.Lock()
		all, n.asked = append(all, n.asked...), nil
		n.mu.Unlock()
	}
	return all
}

// settles waits until several requests in a row are admitted: some gateways have to notice
// which nodes are down.
func (s *stage) settles(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	err := launch.Await(ctx, func(ctx context.Context) error {
		for range 20 {
			if a, err := s.client.do(ctx, "GET", s.url, nil); err != nil || a.status != 200 {
				return fmt.Errorf("%v %w", a, cmp.Or(err, errors.New("no error")))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
