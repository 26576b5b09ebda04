package driver

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// slowDisk has everything after that time; 0: at once.
type slowDisk struct {
	takes time.Duration
	asked atomic.Int32
}

func (*slowDisk) HandedOff(int) {}

func (s *slowDisk) Synced(_ int, _ owner.ID, done func()) {
	s.asked.Add(1)
	if s.takes == 0 {
		done()
		return
	}
	time.AfterFunc(s.takes, done)
}

// An answer waits for the standby and for the disk, whichever takes longer. Nothing else
// waits for a disk: no other rule, and no answer that has charged nothing.
func TestAnswerWaitsForTheDisk(t *testing.T) {
	const trip = 2 * latency
	for name, tt := range map[string]struct {
		disk  time.Duration
		nodes string
		want  time.Duration
	}{
		"alone":         {5 * trip, "a", 5 * trip},
		"alone, failed": {0, "a", 0},
		"slower disk":   {5 * trip, "ab", 5 * trip},
		"faster disk":   {trip / 2, "ab", trip},
		"failed disk":   {0, "ab", trip},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				m := newMesh(t)
				defer m.stop()
				disk := &slowDisk{takes: tt.disk}
				for _, id := range strings.Split(tt.nodes, "") {
					m.join(membership.NodeID(id)).UseDisk(disk)
				}
				time.Sleep(time.Second) // the copies are complete
				a, charged := m.nodes["a"], int32(0)
				take := func(d limit.Durability, limits int64, allowed bool, want time.Duration) {
					for i := range 20 {
						began := time.Now()
						v, err := m.take(a, rule(t, d, limits), i, patience)
						if _, elsewhere := errors.AsType[*transfer.NotMine](err); elsewhere {
							continue
						}
						if took := time.Since(began); err != nil || v.Allowed != allowed || took != want {
							t.Errorf("%v: %+v, %v after %v, want %v", d, v, err, took, want)
						}
						if d == limit.DurabilityDisk && allowed {
							charged++
						}
					}
				}
				take(limit.DurabilityDisk, 1, true, tt.want)
				take(limit.DurabilityDisk, 1, false, 0)
				take(limit.DurabilityAuto, 1000, true, 0)
				take(limit.DurabilityNone, 2000, true, 0)
				if got := disk.asked.Load(); charged == 0 || got != charged {
					t.Errorf("the disk was asked %d times for %d charges", got, charged)
				}
			})
		})
	}
}

// Calls of a frame are answered later, each once, and a check that has waited for its
// partition waits for the disk, too.
func TestFrameWaitsForTheDisk(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a := m.join("a")
		a.UseDisk(&slowDisk{takes: 5 * time.Millisecond})
		r, calls := rule(t, limit.DurabilityDisk, 9), []owner.Call(nil)
		for i := range 6 {
			calls = append(calls, *call(r, a.partition, i))
			calls[i].Joined = i == 4 || i == 5
		}
		late, results := answers{make(chan owner.Result, 10)}, make([]owner.Result, len(calls))
		now := m.clock.Now()
		a.DecideFrame(now, now+int64(patience), calls, results, late, 7)
		for i, r := range results {
			if r.Err != owner.ErrLater || !r.Taken {
				t.Errorf("call %d: %+v", i, r)
			}
		}
		time.Sleep(4 * time.Millisecond)
		if len(late.got) > 0 {
			t.Error("answered before the disk has it")
		}
		time.Sleep(time.Millisecond + time.Microsecond)
		if len(late.got) != len(calls) {
			t.Fatalf("%d answers to %d calls", len(late.got), len(calls))
		}
		for range calls {
			if r := <-late.got; r.Err != nil || !r.Verdict.Allowed || r.Verdict.Remaining != 8 {
				t.Errorf("%+v", r)
			}
		}
	})
}

// stuckDisk has nothing until it gives up.
type stuckDisk struct {
	mu      sync.Mutex
	waiting []func()
}

func (*stuckDisk) HandedOff(int) {}

func (s *stuckDisk) Synced(_ int, _ owner.ID, done func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, done)
}

func (s *stuckDisk) giveUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, done := range s.waiting {
		done()
	}
}

// Whatever becomes of the node and the counter while an answer waits for the disk, it leaves when
// the disk gives up, and what it has charged is charged wherever the counter is by then.
func TestAnswersLeaveWhenTheDiskGivesUp(t *testing.T) {
	for name, happens := range map[string]func(m *mesh, a *node){
		"nothing else":         func(*mesh, *node) {},
		"the partitions move":  func(m *mesh, a *node) { _ = a.Drain(m.t.Context()) },
		"the node stops":       func(_ *mesh, a *node) { a.cancel() },
		"the standby is gone":  func(m *mesh, a *node) { m.mute("b", true); a.Refused("b") },
		"another node joins":   func(m *mesh, _ *node) { m.join("c") },
		"the node stood still": func(m *mesh, a *node) { a.standStill(m.t, 2*time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				m := newMesh(t)
				defer m.stop()
				a, disk := m.join("a"), &stuckDisk{}
				a.UseDisk(disk)
				m.join("b")
				time.Sleep(time.Second) // the replicas are complete
				r, calls := rule(t, limit.DurabilityDisk, 1), []owner.Call(nil)
				for i := range 40 {
					calls = append(calls, *call(r, a.partition, i))
				}
				late, results := answers{make(chan owner.Result, 2*len(calls))}, make([]owner.Result, len(calls))
				now := m.clock.Now()
				a.DecideFrame(now, now+int64(time.Hour), calls, results, late, 7)
				var taken []int
				for i, r := range results {
					if r.Taken {
						taken = append(taken, i)
					}
				}
				happens(m, a)
				time.Sleep(time.Second)
				if len(taken) == 0 || len(late.got) > 0 {
					t.Errorf("%d of %d answers came before the disk had given up", len(late.got), len(taken))
				}
				disk.giveUp()
				if len(late.got) != len(taken) {
					t.Errorf("%d answers to %d charges", len(late.got), len(taken))
				}
				for range len(late.got) {
					if r := <-late.got; r.Err != nil || !r.Verdict.Allowed {
						t.Errorf("%+v", r)
					}
				}
				for _, i := range taken {
					for id, n := range m.nodes {
						if v, err := m.take(n, r, i, patience); err == nil && v.Allowed {
							t.Errorf("%s admits counter %d again", id, i)
						}
					}
				}
			})
		})
	}
}

// However standby and disk race, and with the charge itself, each answer comes once, with
// its own verdict.
func TestEachAnswerComesOnce(t *testing.T) {
	var p lateAnswers
	var all sync.WaitGroup
	for worker := range 8 {
		all.Go(func() {
			for i := range 2000 {
				want := int64(worker*10_000 + i)
				late := answers{make(chan owner.Result, 3)}
				a := p.get()
				a.slot, a.verdict = slot{to: late}, limit.Verdict{Remaining: want}
				a.left.Store(2)
				var racing sync.WaitGroup
				racing.Go(func() { p.give(a) })
				p.give(a)
				racing.Wait()
				if got := <-late.got; got.Verdict.Remaining != want || len(late.got) > 0 {
					t.Errorf("got %d, want %d, and %d more", got.Verdict.Remaining, want, len(late.got))
				}
			}
		})
	}
	all.Wait()
}

// Without a data directory the rule is as one with sync, and the log says so, once.
func TestNoDisk(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a, log := m.join("a"), bytes.Buffer{}
		a.mu.Lock()
		a.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		a.mu.Unlock()
		for i := range 10 {
			began := time.Now()
			if v, err := m.take(a, rule(t, limit.DurabilityDisk, 5), i, patience); err != nil || !v.Allowed || time.Since(began) > 0 {
				t.Errorf("%+v, %v after %v", v, err, time.Since(began))
			}
		}
		if got := log.String(); strings.Count(got, "no data directory") != 1 || !strings.Contains(got, `\"limit\":5`) {
			t.Errorf("logged %q", got)
		}
	})
}

func TestACrowdOfChargesWaitsForOneRoundTrip(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a := m.join("a")
		m.join("b")
		time.Sleep(time.Second) // the replicas are complete
		r := rule(t, limit.DurabilitySync, 1)
		began := time.Now()
		var callers sync.WaitGroup
		var allowed atomic.Int32
		for i := range 10 * crowdedAt {
			callers.Go(func() {
				v, err := m.take(a, r, i, patience)
				if _, elsewhere := errors.AsType[*transfer.NotMine](err); elsewhere {
					return
				}
				if took := time.Since(began); err != nil || !v.Allowed || took != 2*latency {
					t.Errorf("got %+v, %v after %v", v, err, took)
				}
				allowed.Add(1)
			})
		}
		callers.Wait()
		if allowed.Load() <= crowdedAt || a.late.unconfirmed.Load() != 0 {
			t.Errorf("%d checks were allowed, and %d still count as unconfirmed", allowed.Load(), a.late.unconfirmed.Load())
		}
	})
}
