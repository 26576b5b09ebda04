package main

import (
	"testing"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/bench/service/internal/orders"
)

func TestGoServiceLimitsEachClient(t *testing.T) {
	w := workspace{checkout: "../..", dir: t.TempDir()}
	if err := w.buildGo(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, l := range golang().limiters {
		t.Run(string(l), func(t *testing.T) {
			if _, err := testbed.Redis.Find(); err != nil && l.isRedis() {
				t.Skip(err)
			}
			t.Parallel()
			s := newSide(service{language: golang(), replicas: 1}, l, w)
			defer s.stop()
			if err := s.start(t.Context()); err != nil {
				t.Fatal(err)
			}
			var got traffic.Tally
			for range 2 * orders.PerAddress {
				got.Count(s.send(traffic.KeyName(0)))
			}
			if got.Allowed < orders.PerUser || got.Failed > 0 || (got.Denied == 0) != (l == noLimiter) {
				t.Errorf("one client: %v", got)
			}
			if outcome, err := s.send(traffic.KeyName(1)); outcome != traffic.Allowed || err != nil {
				t.Errorf("another client: %v, %v", outcome, err)
			}
		})
	}
}
