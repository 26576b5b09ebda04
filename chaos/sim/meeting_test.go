package sim

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// Two clusters whose counters lie at different places become one, and lose no counter. That admits no
// more than one that was cut in two does, whatever else happens meanwhile.
func TestStrangers(t *testing.T) {
	longtest.Skip(t)
	carrying := func(disk int64) func(seed uint64) Config {
		return func(seed uint64) Config {
			cfg := having(Strangers)(seed)
			cfg.Carried, cfg.Disk = true, disk
			cfg.Limits = []int64{100, 300, 1000} // if both clusters used a counter up, its loss would not show
			return cfg
		}
	}
	t.Run("without disks", func(t *testing.T) { answered(t, each(t, max(1, *seeds/10), carrying(0)), 100_000) })
	t.Run("with disks", func(t *testing.T) { answered(t, each(t, max(1, *seeds/10), carrying(3*s)), 100_000) })
	t.Run("beside a crash", func(t *testing.T) { answered(t, faults(t, Strangers, Crash, Restart), 100_000) })
	t.Run("several", func(t *testing.T) { answered(t, faults(t, Strangers, Strangers), 100_000) })
}
