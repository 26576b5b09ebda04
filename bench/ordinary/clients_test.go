package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/testkit/promtext"
)

func TestReadVerdict(t *testing.T) {
	for body, want := range map[string]traffic.Outcome{
		`{"allowed":true,"source":"owner"}`:       traffic.Allowed,
		`{"allowed":false,"source":"owner"}`:      traffic.Denied,
		`{"allowed":false,"source":"deny_cache"}`: traffic.Denied,
		`{"allowed":true,"source":"fallback"}`:    traffic.FellBack,
		`{"allowed":false,"source":"fallback"}`:   traffic.FellBack,
	} {
		if got, err := readVerdict(traffic.Response{Body: []byte(body)}); got != want || err != nil {
			t.Errorf("%s: %v, %v; want %v", body, got, err, want)
		}
	}
	for _, body := range []string{`{"allowed":true}`, `{"error":"overloaded"}`} {
		if _, err := readVerdict(traffic.Response{Body: []byte(body)}); err == nil {
			t.Errorf("%s is taken for a verdict of the owner", body)
		}
	}
}

func TestAllowedByOwners(t *testing.T) {
	const metrics = `ringlimit_checks_total{rule="default/api",source="owner",verdict="allowed"} 1e+06
ringlimit_checks_total{rule="default/api",source="forwarded",verdict="allowed"} 20
ringlimit_checks_total{rule="default/api",source="fallback",verdict="allowed"} 300
ringlimit_checks_total{rule="default/api",source="owner",verdict="denied"} 4000
`
	counts := checkCounts{}
	add := func(page string) {
		parsed, err := promtext.Parse(strings.NewReader(page + "\n"))
		if err != nil {
			t.Fatal(err)
		}
		counts.add(parsed)
	}
	add(metrics)
	if got := counts.since(nil); got != 1_000_020 {
		t.Errorf("got %d; want 1000020", got)
	}
	add(`ringlimit_checks_total{rule="default/monthly",source="owner",verdict="allowed"} 7`)
	if got := counts.since(checkCounts{"default/monthly": 2}); got != 5 {
		t.Errorf("with a second rule that has fewer: got %d; want 5", got)
	}
	add(`ringlimit_checks_total{rule="default/daily",source="fallback",verdict="allowed"} 7`)
	if got := counts.since(nil); got != 0 {
		t.Errorf("with a rule that has only fallen back: got %d; want 0", got)
	}
}

// Only a key's first check may be forwarded. The fake nodes also close each connection after one response.
func TestOwnerMemory(t *testing.T) {
	const owner = 2
	var forwarded atomic.Int64
	var s side
	defer s.stop()
	for number := 1; number <= nodeCount; number++ {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Connection", "close")
			switch {
			case r.URL.Path == "/v1/checks":
				fmt.Fprintf(w, `{"verdicts":[],"node":%d}`, number)
			case number == owner:
				fmt.Fprint(w, `{"allowed":true,"source":"owner"}`)
			default:
				forwarded.Add(1)
				fmt.Fprintf(w, `{"allowed":true,"source":"owner","owner":%d}`, owner)
			}
		}))
		defer server.Close()
		s.nodes = append(s.nodes, launch.Node{HTTP: server.Listener.Addr().String()})
	}
	memory, err := newOwnerMemory(s.connectToNodes())
	if err != nil {
		t.Fatal(err)
	}
	checkers := []traffic.Checker{memory.checker(s.connectToNodes()), memory.checker(s.connectToNodes())}
	keys := traffic.KeyRange{Count: 50}
	traffic.CheckEach(t.Context(), keys, checkers)
	forwarded.Store(0)
	if got := traffic.CheckEach(t.Context(), keys, checkers); got != (traffic.Tally{Allowed: 50}) || forwarded.Load() > 0 {
		t.Errorf("%d were forwarded; %v", forwarded.Load(), got)
	}
}
