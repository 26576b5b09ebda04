package search

import (
	"testing"

	"github.com/ringlimit/ringlimit/limit"
)

func TestPartOfStoreIgnoresTheNamespace(t *testing.T) {
	for _, c := range []struct {
		name      string
		algorithm limit.Algorithm
		want      StorePart
	}{
		{"nestjs-throttler", limit.FixedWindow, WholeLimit},
		{"nestjs-throttler", limit.SlidingWindowLog, SecondCount},
		{"nestjs-throttler-block", limit.FixedWindow, BlockCount},
		{"rate-limiter-flexible-60s-block", limit.TokenBucket, BlockTimer},
		{"fastify-rate-limit-penalty", limit.TokenBucket, BlockTimer},
	} {
		for _, name := range []string{c.name, "shop:" + c.name} {
			got := PartOfStore(name, c.algorithm)
			if got != c.want {
				t.Errorf("PartOfStore(%q, %v) = %v, want %v", name, c.algorithm, got, c.want)
			}
		}
	}
}
