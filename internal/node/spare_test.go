package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

// sizedPod returns the configuration of a pod whose container gives it so much memory for counters.
func (p *platform) sizedPod(t *testing.T, i int, mebibytes uint16) Config {
	t.Helper()
	cfg := p.pod(t, i, "peers")
	cfg.Memory, cfg.derivedMemory = int64(mebibytes)<<20, mebibytes
	return cfg
}

func dailyOf(user int) limit.Request {
	return limit.Request{Key: fmt.Sprint("user", user), Limit: &limit.CallerLimit{Name: "once", Algorithm: limit.SlidingWindow, Limit: 1, Window: 24 * time.Hour}}
}

// wantDaily checks that the owners allow, or deny, a request of each of 50 users.
func wantDaily(t *testing.T, n *Node, allowed bool) {
	t.Helper()
	for user := range 50 {
		if v := check(t, n, dailyOf(user)); v.Allowed != allowed || v.Source == limit.SourceFallback {
			t.Fatalf("user %d gets %+v from %s", user, v, n.Name())
		}
	}
}

func wantServingWell(t *testing.T, nodes ...*Node) {
	t.Helper()
	for _, n := range nodes {
		if err := n.whyNotServing(); err != nil {
			t.Errorf("%s: %v", n.Name(), err)
		}
		wantHealthy(t, n)
	}
}

func TestASmallJobOnlyForwards(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("peers", []int{0, 1})
		pods := startAll(t, p.sizedPod(t, 0, 64), p.sizedPod(t, 1, 64))
		settle(t, pods...)
		job := start(t, p.sizedPod(t, 2, 8))
		wantDaily(t, job, true)
		reserve(t, job, alice)

		p.list("peers", []int{0, 1, 3})
		replacement := start(t, p.sizedPod(t, 3, 64))
		defer stop(t, pods[0], replacement)
		stop(t, pods[1])
		p.list("peers", []int{0, 3})
		time.Sleep(3 * time.Minute)
		wantDaily(t, job, false)
		wantServingWell(t, pods[0], job)
		if room := pods[0].table.Stats().MaxBytes; room < 32<<20 || job.table.Stats().Counters > 0 {
			t.Errorf("a pod has room for %d bytes, and the job has %+v", room, job.table.Stats())
		}
		began := time.Now()
		err := job.Leave(t.Context())
		if took := time.Since(began); err != nil || took > 2*time.Second {
			t.Errorf("the job has left after %v with %v", took, err)
		}
	})
}

func TestARolloutToSmallerPodsKeepsTheCounters(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		pods     int
		together bool
	}{
		"one pod":           {1, false},
		"one after another": {3, false},
		"all at once":       {3, true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				p := newPlatform()
				p.list("peers", []int{0, 1, 2}[:tt.pods])
				var configs []Config
				for i := range tt.pods {
					configs = append(configs, p.sizedPod(t, i, 64))
				}
				large := startAll(t, configs...)
				settle(t, large...)
				wantDaily(t, large[0], true)
				var small []*Node
				for i, old := range large {
					n := start(t, p.sizedPod(t, 3+i, 8))
					small = append(small, n)
					if n.driver.Self().State == membership.Serving {
						t.Errorf("%s owns counters", n.Name())
					}
					if !tt.together {
						stop(t, old)
						wantDaily(t, n, false)
					}
				}
				defer stop(t, small...)
				if tt.together {
					leaveAll(t, large...)
				}
				settle(t, small...)
				wantDaily(t, small[0], false)
			})
		})
	}
}

func TestASpareTakesOverFromAnOwnerThatCrashed(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("peers", []int{0})
		large := start(t, p.sizedPod(t, 0, 64))
		small := start(t, p.sizedPod(t, 1, 8))
		defer stop(t, small)
		p.kill(0)
		_ = large.close(t.Context())
		time.Sleep(15 * time.Second)
		wantDaily(t, small, true)
	})
}

func TestASmallNodeThatStartedFirstStepsBackOnce(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("peers", []int{0})
		var log logged
		cfg := p.sizedPod(t, 0, 8)
		cfg.Logger = log.logger()
		worker := start(t, cfg)
		wantDaily(t, worker, true)
		p.list("peers", []int{0, 1, 2})
		pods := startAll(t, p.sizedPod(t, 1, 64), p.sizedPod(t, 2, 64))
		defer stop(t, worker, pods[0])
		for range 4 * 40 { // the worker steps back after 30 seconds
			time.Sleep(time.Second / 4)
			wantDaily(t, worker, false)
		}
		wantServingWell(t, worker, pods[0])
		stop(t, pods[1])
		time.Sleep(time.Minute)
		wantDaily(t, pods[0], false)
		if room := pods[0].table.Stats().MaxBytes; room < 32<<20 || worker.table.Stats().Counters > 0 {
			t.Errorf("a pod has room for %d bytes, and the worker has %+v", room, worker.table.Stats())
		}
		if log.count("only forwards") != 1 || log.count("takes over counters") != 0 || log.count("WARN") != 0 {
			t.Errorf("the worker has logged:\n%s", &log.text)
		}
	})
}

func TestTheLastOwnerSpreadsItsCountersOverAllSpares(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const users = 24_000 // too many for one spare
		p := newPlatform()
		p.list("peers", []int{0})
		large := start(t, p.sizedPod(t, 0, 64))
		for user := range users {
			check(t, large, dailyOf(user))
		}
		var spares []*Node
		for i := range 8 {
			spares = append(spares, start(t, p.sizedPod(t, 1+i, 4)))
		}
		defer stop(t, spares...)
		time.Sleep(5 * time.Second)
		stop(t, large)
		settle(t, spares...)
		lost := 0
		for user := 0; user < users; user += 20 {
			if v := check(t, spares[0], dailyOf(user)); v.Allowed || v.Source == limit.SourceFallback {
				lost++
			}
		}
		if lost > 0 {
			t.Errorf("%d of %d users have lost their counters", lost, users/20)
		}
	})
}

func TestASpareEndsItsMergeWithTheOwners(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("peers", []int{0})
		nodes := []*Node{start(t, p.sizedPod(t, 0, 64)), start(t, p.sizedPod(t, 1, 8))}
		spare := nodes[1]
		wantDaily(t, spare, true)
		p.list("peers", nil)
		nodes = append(nodes, start(t, p.sizedPod(t, 2, 64)))
		defer stop(t, nodes...)
		p.list("peers", []int{0, 2})
		for range 40 {
			time.Sleep(time.Second / 4)
			wantDaily(t, spare, false)
		}
		if !asksAllOwners(spare) || len(spare.Members()) != 3 {
			t.Errorf("the spare asks all owners: %v, and has the members %v", asksAllOwners(spare), spare.Members())
		}
	})
}
