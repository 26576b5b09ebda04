package node

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// The node waits for two others that never come, so on_failure decides all its checks.
func TestARestartGivesNoSecondShare(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		set := parseRules(t, eachAlgorithm)
		dir := t.TempDir()
		var allowed [3]int
		for run := range allowed {
			cfg := m.config(t, 1, set)
			cfg.DataDir = dir
			cfg.Expect = 3
			n := start(t, cfg)
			for range 20 {
				if check(t, n, limit.Request{Key: "alice"}).Allowed {
					allowed[run]++
				}
			}
			stop(t, n)
		}
		if want := [3]int{20, 13, 0}; allowed != want {
			t.Errorf("the three runs allowed %v, want %v", allowed, want)
		}
	})
}
