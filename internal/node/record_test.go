package node

import (
	"fmt"
	"testing"

	"github.com/ringlimit/ringlimit/limit"
)

// What it costs to be remarkable: beside a refusal, which is recorded, stands a peek at the same counter, which is not.
func BenchmarkRefusal(b *testing.B) {
	n := onLoopback(b, Config{Name: "a", Rules: parseRules(b, "tiers: {default: [{name: all, algorithm: token_bucket, limit: 1, window: 24h}]}")})
	defer leaveAll(b, n)
	keys := make([]string, 1<<14)
	for i := range keys {
		keys[i] = fmt.Sprint(i)
	}
	for _, peek := range []bool{false, true} {
		b.Run(fmt.Sprint("peek=", peek), func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				if _, err := n.Check(b.Context(), limit.Request{Key: keys[i%len(keys)], Peek: peek}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
