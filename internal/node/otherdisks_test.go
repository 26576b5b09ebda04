package node

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// breakDisk keeps a node from creating counter files, until the returned function is called.
func breakDisk(t *testing.T, cfg Config) (repair func()) {
	t.Helper()
	counters := filepath.Join(cfg.DataDir, "counters")
	if err := errors.Join(os.RemoveAll(counters), os.WriteFile(counters, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := os.Remove(counters); err != nil {
			t.Fatal(err)
		}
	}
}

// stopWithFailingDisks drains three nodes in the given order, so that the last one stands in. It charges
// counters after a delay, lets all nodes leave, and expects the charges to be there after a restart.
func stopWithFailingDisks(t *testing.T, spec string, order, failing []int, delay time.Duration) {
	t.Helper()
	configs := lasting(t, newMemory(), 3, parseRules(t, "tiers: {default: [{name: paid, algorithm: sliding_window_log, limit: 5, "+spec+"}]}"))
	nodes := startAll(t, configs...)
	settle(t, nodes...)
	time.Sleep(2 * time.Second) // they remember each other
	var repairs []func()
	for _, i := range failing {
		repairs = append(repairs, breakDisk(t, configs[i]))
	}
	for _, i := range order {
		if err := nodes[i].Drain(t.Context()); err != nil {
			t.Error(err)
		}
	}
	time.Sleep(100 * time.Millisecond)
	const clients = 30
	for i := range clients {
		if v := check(t, nodes[i%3], limit.Request{Key: strconv.Itoa(i), Cost: 2}); !v.Allowed {
			t.Errorf("client %d is denied: %+v", i, v)
		}
	}
	time.Sleep(delay)
	var leaving sync.WaitGroup
	for _, n := range nodes {
		leaving.Go(func() {
			if err := n.Leave(t.Context()); err != nil {
				t.Errorf("%s leaves: %v", n.Name(), err)
			}
		})
	}
	leaving.Wait()

	for _, repair := range repairs {
		repair()
	}
	nodes = startAll(t, configs...)
	defer stopAll(t, nodes...)
	settle(t, nodes...)
	lost := 0
	for i := range clients {
		if v := check(t, nodes[0], limit.Request{Key: strconv.Itoa(i), Cost: 1}); v.Remaining != 2 {
			lost++
		}
	}
	if lost > 0 {
		t.Errorf("%d of %d charges were lost", lost, clients)
	}
}

func TestStandInWithAFailingDiskStepsDown(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) { stopWithFailingDisks(t, "window: 24h", []int{2, 1, 0}, []int{0}, 0) })
}

func TestCountersEndOnAWorkingDisk(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for name, test := range map[string]struct{ order, failing []int }{
		"the lowest name fails":  {[]int{2, 1, 0}, []int{0}},
		"the highest name fails": {[]int{0, 1, 2}, []int{2}},
		"the successor fails":    {[]int{2, 1, 0}, []int{0, 1}},
		"the others fail":        {[]int{0, 1, 2}, []int{0, 1}},
	} {
		for _, spec := range []string{"window: 24h", "window: 1m", "window: 24h, durability: disk", "window: 24h, durability: none"} {
			for _, delay := range []time.Duration{0, 4 * time.Second} {
				t.Run(name+"/"+spec+"/"+delay.String(), func(t *testing.T) {
					t.Parallel()
					bubble.Test(t, func(t *testing.T) { stopWithFailingDisks(t, spec, test.order, test.failing, delay) })
				})
			}
		}
	}
}
