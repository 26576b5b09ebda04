package node

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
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

// A copy of the last node's disk, taken as soon as the others have left, has all usage.
func TestCountersAreOnDiskAfterAScaleDown(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for _, durability := range []string{"disk", "auto"} {
		t.Run(durability, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				set := parseRules(t, "tiers: {default: [{name: paid, algorithm: fixed_window, limit: 5, window: 8760h, durability: "+durability+"}]}")
				m := newMemory()
				var nodes []*Node
				for i := range 3 {
					cfg := m.config(t, i, set)
					cfg.DataDir = t.TempDir()
					nodes = append(nodes, start(t, cfg))
				}
				settle(t, nodes...)
				const clients = 60
				for i := range clients {
					check(t, nodes[0], limit.Request{Key: strconv.Itoa(i), Cost: 2})
				}
				time.Sleep(6 * time.Second) // longer than the usage that auto may lose
				leaveAll(t, nodes[1:]...)
				cfg := m.config(t, 0, set)
				cfg.DataDir = t.TempDir()
				if err := os.CopyFS(cfg.DataDir, os.DirFS(nodes[0].cfg.DataDir)); err != nil {
					t.Fatal(err)
				}
				stop(t, nodes[0])

				for _, name := range []string{"members", "members.before"} { // or the node would wait for the others
					os.Remove(filepath.Join(cfg.DataDir, name))
				}
				n := start(t, cfg)
				for i := range clients {
					if v := check(t, n, limit.Request{Key: strconv.Itoa(i), Cost: 1}); v.Remaining != 2 {
						t.Errorf("client %d has %d left, want 2 (source %v)", i, v.Remaining, v.Source)
					}
				}
				stop(t, n)
			})
		})
	}
}
