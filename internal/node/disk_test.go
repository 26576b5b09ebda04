package node

import (
	"os"
	"testing"

	"github.com/ringlimit/ringlimit/internal/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// An answer under a rule with durability: disk comes when its charge is on disk: whoever takes a
// copy of the disk at that moment finds it.
func TestAnAnsweredChargeIsOnDisk(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		cfg := newMemory().config(t, 0, parseRules(t, `
tiers:
  default:
    - {name: paid, algorithm: fixed_window, limit: 5, window: 8760h, durability: disk}
`))
		cfg.DataDir = t.TempDir()
		n := start(t, cfg)
		check(t, n, limit.Request{Key: "ann", Cost: 2})
		copied := t.TempDir()
		if err := os.CopyFS(copied, os.DirFS(cfg.DataDir)); err != nil {
			t.Fatal(err)
		}
		stop(t, n)

		cfg.DataDir, cfg.Boot = copied, 0
		n = start(t, cfg)
		if v := check(t, n, limit.Request{Key: "ann", Cost: 1}); v.Remaining != 2 {
			t.Errorf("%d are left, want 2", v.Remaining)
		}
		stop(t, n)
	})
}
