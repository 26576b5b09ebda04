package forward

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

func TestASteadyRateOfLateCallsIsNoOverload(t *testing.T) {
	var late lateCalls
	for i := range int64(10 * mostLateCalls) {
		if late.add(i*int64(time.Second)/mostLateCalls, mostLateCalls) {
			t.Fatalf("call %d is within the bound", i)
		}
	}
}

func TestAnOverloadEndsSoonAfterItsLastLateCall(t *testing.T) {
	const now = int64(time.Hour)
	var late lateCalls
	for i := range 100 * mostLateCalls {
		if late.add(now, mostLateCalls) != (i >= mostLateCalls) {
			t.Fatalf("call %d is judged wrongly", i)
		}
	}
	end := now + int64(overloadLasts)
	if !late.overloaded(end-1) || late.overloaded(end) {
		t.Errorf("the overload does not last %v", overloadLasts)
	}
}

// latePeer lets every call time out, and counts the looks that would start a tally.
type latePeer struct {
	silence atomic.Int64 // for how long it has sent nothing; negative if it has answered since the call
	tallies atomic.Int64
}

func (p *latePeer) HeardAt() int64 { return wall() - p.silence.Load() }

func (p *latePeer) Ask(calls []owner.Call, _ bool, _ int64, to *batch.Inbox, first int) {
	for i := range calls {
		if calls[i].Look && calls[i].Step == owner.TallyTake {
			p.tallies.Add(1)
		}
		to.Put(first+i, &batch.Answer{Err: ErrTimeout})
	}
	to.Ring()
}

func TestOnlyAnOverloadStopsTallies(t *testing.T) {
	const (
		checks    = 3 * mostLateCalls
		answering = -DefaultDeadline / 2
		freezing  = -time.Millisecond
		paused    = time.Millisecond
		plenty    = 1_000_000
	)
	idle := context.Background()
	busy := admission.OnBusyNode(idle)
	for _, test := range []struct {
		name       string
		ctx        context.Context
		overloaded bool // before the checks
		silence    time.Duration
		limit      int64
		tallies    int64
	}{
		{"a slow owner", idle, false, answering, plenty, mostLateCalls},
		{"a slow owner and a busy node", busy, false, answering, plenty, mostLateCallsWhenBusy},
		{"an owner that has just frozen", idle, false, paused, plenty, checks},
		{"an owner that pauses and a busy node", busy, false, paused, plenty, mostLateCallsWhenBusy},
		{"an owner that has frozen and a busy node", busy, false, stalledAfter, plenty, checks},
		{"an owner that froze with calls in flight", idle, false, freezing, plenty, checks},
		{"an overloaded owner that pauses", idle, true, paused, plenty, 0},
		{"an overloaded owner that has frozen", idle, true, stalledAfter, plenty, checks},
		{"an overloaded owner and a share of 100", idle, true, answering, 300, checks - 100},
	} {
		bubble.Test(t, func(t *testing.T) {
			peer := new(latePeer)
			peer.silence.Store(int64(test.silence))
			f := newFixture(t, nil)
			f.publish(t, map[membership.NodeID]Peer{other: peer, third: peer})
			time.Sleep(fallback.TakeoverTime)
			if test.overloaded {
				f.overload()
			}
			charge := algorithm.Charge{Counter: f.nameWithStandby(t, other, third), Rule: daily(t, test.limit), Cost: 1}
			for range checks {
				if _, err := f.Decide(test.ctx, &charge); err != nil {
					t.Fatal(err)
				}
			}
			if got := peer.tallies.Load(); got != test.tallies {
				t.Errorf("%s: %d tallies, want %d", test.name, got, test.tallies)
			}
		})
	}
}

func TestAFrozenStandbyIsNoOverload(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		healthy, frozen := new(latePeer), new(latePeer)
		healthy.silence.Store(int64(-DefaultDeadline))
		f := newFixture(t, nil)
		f.publish(t, map[membership.NodeID]Peer{other: healthy, third: frozen})
		name := f.nameWithStandby(t, other, third)
		for range 2 * mostLateCalls {
			f.take(t, name, daily(t, 1_000_000), 1)
		}
		if f.OwnersAreOverloaded(wall()) {
			t.Error("the calls that wait for the standby count as an overload")
		}
	})
}

// A young owner keeps its replicas at the usual standby if the older nodes are short of memory.
func TestAYoungOwnersUsualStandbyIsWatchedToo(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		healthy, frozen := new(latePeer), new(latePeer)
		healthy.silence.Store(int64(-DefaultDeadline))
		peers := map[membership.NodeID]Peer{other: healthy, third: frozen}
		cohorts := map[membership.NodeID]int{other: 1, third: 1}
		r := ringOf(t, self, other, third).WithCohorts(func(id membership.NodeID) int { return cohorts[id] })
		f := newFixture(t, nil)
		f.Publish(r, self, func(id membership.NodeID) Peer { return peers[id] })
		name := f.nameWithStandby(t, other, third)
		for range 2 * mostLateCalls {
			f.take(t, name, daily(t, 1_000_000), 1)
		}
		if f.OwnersAreOverloaded(wall()) {
			t.Error("the calls that wait for the usual standby count as an overload")
		}
	})
}

// joiningPeer is healthy, and redirects every call.
type joiningPeer struct{ slowPeer }

func (joiningPeer) HeardAt() int64 { return wall() + int64(DefaultDeadline) }

func TestAFrozenOldHolderIsNoOverload(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		joiner := joiningPeer{slowPeer{answer: batch.Answer{Err: &transfer.NotMine{Hint: third}}}}
		f := newFixture(t, nil)
		f.publish(t, map[membership.NodeID]Peer{other: joiner, third: new(latePeer)})
		name := f.nameWithStandby(t, other, self)
		for range 2 * mostLateCalls {
			f.take(t, name, daily(t, 1_000_000), 1)
		}
		if f.OwnersAreOverloaded(wall()) {
			t.Error("the calls that wait for the old holder count as an overload")
		}
	})
}

func TestANodeWithoutPeersSeesNoOverload(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		now := wall()
		f := newFixture(t, func(cfg *Config) {
			cfg.Now = func() int64 { return now }
			cfg.Local = localFunc(func(int64, int64, *owner.Call, *limit.Verdict) error { return ErrTimeout })
		})
		charge := algorithm.Charge{Counter: []byte("alice"), Rule: daily(t, 1000), Cost: 1}
		for _, state := range []string{"without a ring", "alone in its ring"} {
			for range 2 * mostLateCallsWhenBusy {
				ctx, cancel := context.WithTimeout(admission.OnBusyNode(t.Context()), searchPause+time.Millisecond)
				f.Decide(ctx, &charge)
				cancel()
			}
			if f.OwnersAreOverloaded(now) {
				t.Errorf("a node %s takes its late calls for an overload", state)
			}
			f.publish(t, nil)
		}
	})
}

func (f *fixture) overload() {
	for !f.OwnersAreOverloaded(wall()) {
		f.lateCalls.add(wall(), mostLateCalls)
	}
}

// Other nodes have used up the client's limit in this node's tally.
func TestAnOverloadedStandbyHeedsItsOwnTally(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		replicas := table(params.Partitions, wall)
		f := newFixture(t, func(cfg *Config) { cfg.Copies = replicas })
		peer := new(latePeer)
		f.publish(t, map[membership.NodeID]Peer{other: peer, third: peer})
		call := unitOf(f.nameWithStandby(t, other, self), daily(t, 12))
		call.ID = f.cfg.Seed.ID(call.Counter)
		call.Partition, _, _ = f.Locate(call.Counter)
		for range 12 {
			look := fallback.Look(&call)
			if v, err := answer(replicas, &look); err != nil || !v.Allowed {
				t.Fatal(v, err)
			}
		}
		f.overload()
		if v := f.take(t, call.Counter, call.Rule, 1); v.Allowed {
			t.Errorf("%+v", v)
		}
	})
}

// asksPerPoll is how often an inquiry asks for the fate of a look each time that it is polled.
const asksPerPoll = 2

// polledError is the error of a look whose fate is known at the fourth poll.
type polledError struct{ asks *atomic.Int64 }

func (polledError) Error() string   { return "late" }
func (polledError) Confirmed() bool { return false }

func (e polledError) Fate() batch.Fate {
	if e.asks.Add(1) > 3*asksPerPoll {
		return batch.Failed
	}
	return batch.Pending
}

func TestWaitingRoundsArePolledInTurn(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.publish(t, map[membership.NodeID]Peer{other: new(latePeer), third: new(latePeer)})
		call := unitOf(f.nameWithStandby(t, other, third), daily(t, 10))
		call.Partition, _, _ = f.Locate(call.Counter)
		var polls [10 * mostUnfinished]atomic.Int64
		for i := range polls {
			delay := fallback.Delay{Owner: fallback.Unreachable, MayAsk: true, FromOverload: func() bool { return false }}
			q, probes := f.decider.Inquire(wall(), &call, delay)
			probes[0].Answer(nil, polledError{&polls[i]})
			f.corrections.conclude(&looks{inbox: batch.NewInbox(), inquiries: map[int]*fallback.Inquiry{0: q}})
		}
		time.Sleep(11*correctEvery + correctEvery/2)
		for i := range polls {
			if got := polls[i].Load() / asksPerPoll; got != 3 {
				t.Fatalf("round %d was polled %d times, want at its end, in the next pass, and once in the backlog", i, got)
			}
		}
		time.Sleep(2 * correctEvery)
		if f.corrections.isWaiting() {
			t.Error("one pass has not concluded all the rounds whose outcome is known")
		}
	})
}

func (cs *corrections) isWaiting() bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.waitingLooks > 0
}

func TestAQueuedCheckWaitsForABusyOwner(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		name                string
		queued, owner, took time.Duration
		source              limit.Source
	}{
		{"a burst", 10 * ms, 150 * ms, DefaultDeadline, limit.SourceFallback},
		{"an overload", 500 * ms, 150 * ms, 150 * ms, limit.SourceForwarded},
		{"an overload and a frozen owner", 500 * ms, time.Hour, admission.MaxExtendedWait, limit.SourceFallback},
	} {
		bubble.Test(t, func(t *testing.T) {
			f := newFixture(t, nil)
			defer f.Close()
			f.publish(t, map[membership.NodeID]Peer{other: readAfter(test.owner)})
			charge := algorithm.Charge{Counter: f.nameOf(t, other), Rule: withFailure(daily(t, 10), limit.FailDeny), Cost: 1}
			began := time.Now()
			ctx := admission.Extend(t.Context(), began.Add(-test.queued), began)
			var awaited atomic.Int64 // by a node that begins to leave meanwhile
			time.AfterFunc(ms, func() {
				f.AwaitAnswers()
				awaited.Store(int64(time.Since(began)))
			})
			v, err := f.Decide(ctx, &charge)
			if took := time.Since(began); err != nil || v.Source != test.source || took != test.took {
				t.Errorf("%s: got %v, %v after %v, want %v after %v", test.name, v.Source, err, took, test.source, test.took)
			}
			time.Sleep(time.Second)
			if got := time.Duration(awaited.Load()); got < test.took {
				t.Errorf("%s: AwaitAnswers returned after %v, before the check did", test.name, got)
			}
		})
	}
}

// Watching a context is expensive, so an overloaded node must not start to do that for every check.
func TestAQueuedCheckWaitsOnlyForItsAnswer(t *testing.T) {
	const ownerTakes = 10 * time.Millisecond
	for _, test := range []struct {
		name             string
		deadline, queued time.Duration
		wantWatched      bool
	}{
		{"not queued", DefaultDeadline, 0, false},
		{"a burst", DefaultDeadline, 30 * time.Millisecond, false},
		{"an overload", DefaultDeadline, 500 * time.Millisecond, false},
		{"an overload and a long deadline", 2 * time.Second, 500 * time.Millisecond, true},
	} {
		bubble.Test(t, func(t *testing.T) {
			f := newFixture(t, func(cfg *Config) { cfg.Deadline = test.deadline })
			defer f.Close()
			f.publish(t, map[membership.NodeID]Peer{other: readAfter(ownerTakes)})
			charge := algorithm.Charge{Counter: f.nameOf(t, other), Rule: daily(t, 10), Cost: 1}
			caller := &watchedContext{Context: t.Context()}
			now := time.Now()
			v, err := f.Decide(admission.Extend(caller, now.Add(-test.queued), now), &charge)
			if err != nil || v.Source != limit.SourceForwarded {
				t.Errorf("%s: got %v, %v, want the owner's verdict", test.name, v.Source, err)
			}
			if caller.watched != test.wantWatched {
				t.Errorf("%s: the context was watched: %v, want %v", test.name, caller.watched, test.wantWatched)
			}
		})
	}
}

// A watchedContext notes whether Done has been called.
type watchedContext struct {
	context.Context
	watched bool
}

func (c *watchedContext) Done() <-chan struct{} {
	c.watched = true
	return c.Context.Done()
}
