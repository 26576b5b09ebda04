package forward

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
	"github.com/ringlimit/ringlimit/ring"
)

// tablePeer is a peer that decides in a table of its own.
func tablePeer(tab *owner.Table, asked *atomic.Int32) peerFunc {
	return func(c *owner.Call, _ int64) (limit.Verdict, error) {
		asked.Add(1)
		v, err := answer(tab, c)
		if err != nil {
			return v, &transfer.NotMine{}
		}
		return v, nil
	}
}

// failing is a peer that fails with err.
func failing(err error, asked *atomic.Int32) peerFunc {
	return func(*owner.Call, int64) (limit.Verdict, error) {
		asked.Add(1)
		return limit.Verdict{}, err
	}
}

func TestOwnCounterIsDecidedHere(t *testing.T) {
	f := newFixture(t, nil)
	var asked atomic.Int32
	f.publish(t, map[membership.NodeID]Peer{other: failing(ErrTimeout, &asked)})
	rule := tokens(t, 10)
	v := f.take(t, f.nameOf(t, self), rule, 3)
	if !v.Allowed || v.Remaining != 7 || v.Source != limit.SourceOwner || algorithm.RuleOf(v.Rule) != rule || asked.Load() != 0 {
		t.Errorf("verdict %+v, %d asked", v, asked.Load())
	}
}

// H63: an exhausted key asked at a node that does not own it is denied with the
// same numbers as at the owner.
func TestH63SameNumbersElsewhere(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		remote := table(params.Partitions, wall)
		var asked atomic.Int32
		f.publish(t, map[membership.NodeID]Peer{other: tablePeer(remote, &asked)})
		rule, name := tokens(t, 2), f.nameOf(t, other)
		for range 2 {
			if v := f.take(t, name, rule, 1); !v.Allowed || v.Source != limit.SourceForwarded {
				t.Fatalf("verdict %+v", v)
			}
		}
		id := owner.Seed(1).ID(name)
		for i, source := range []limit.Source{limit.SourceForwarded, limit.SourceDenyCache, limit.SourceDenyCache} {
			time.Sleep(time.Second)
			want, err := answer(remote, &owner.Call{ID: id, Partition: int(id.Hi % 64),
				Charge: algorithm.Charge{Counter: name, Rule: rule, Cost: 1}})
			if err != nil || want.Allowed {
				t.Fatalf("at the owner: %+v, %v", want, err)
			}
			want.Rule, want.Source = rule.Public(), source
			if v := f.take(t, name, rule, 1); v != want {
				t.Errorf("ask %d: %+v, the owner said %+v", i, v, want)
			}
		}
		if asked.Load() != 3 {
			t.Errorf("the owner was asked %d times", asked.Load())
		}
	})
}

// E37: a changed rule is asked for anew, deny cache or not.
func TestE37ChangedRuleMissesDenyCache(t *testing.T) {
	f := newFixture(t, nil)
	var asked atomic.Int32
	f.publish(t, map[membership.NodeID]Peer{other: tablePeer(table(params.Partitions, wall), &asked)})
	name := f.nameOf(t, other)
	f.take(t, name, tokens(t, 1), 1)
	if v := f.take(t, name, tokens(t, 1), 1); v.Allowed {
		t.Fatal("not exhausted")
	}
	if v := f.take(t, name, tokens(t, 1), 1); v.Source != limit.SourceDenyCache {
		t.Fatalf("source %v", v.Source)
	}
	if v := f.take(t, name, tokens(t, 3), 1); !v.Allowed || v.Remaining != 1 {
		t.Errorf("under the larger limit: %+v", v)
	}
}

func TestRefundReachesOwnerAndClearsDenyCache(t *testing.T) {
	f := newFixture(t, nil)
	var asked atomic.Int32
	f.publish(t, map[membership.NodeID]Peer{other: tablePeer(table(params.Partitions, wall), &asked)})
	rule, name := tokens(t, 1), f.nameOf(t, other)
	f.take(t, name, rule, 1)
	f.take(t, name, rule, 1) // denied, and remembered
	v, err := f.Decide(context.Background(), &algorithm.Charge{Counter: name, Rule: rule, Cost: 1, Mode: algorithm.Refund})
	if err != nil || !v.Allowed || v.Remaining != 1 {
		t.Fatalf("refund: %+v, %v", v, err)
	}
	if v := f.take(t, name, rule, 1); !v.Allowed {
		t.Errorf("after the refund: %+v", v)
	}
}

func TestPeekDoesNotUseDenyCache(t *testing.T) {
	f := newFixture(t, nil)
	var asked atomic.Int32
	f.publish(t, map[membership.NodeID]Peer{other: tablePeer(table(params.Partitions, wall), &asked)})
	rule, name := tokens(t, 1), f.nameOf(t, other)
	f.take(t, name, rule, 1)
	f.take(t, name, rule, 1)
	v, err := f.Decide(context.Background(), &algorithm.Charge{Counter: name, Rule: rule, Cost: 1, Mode: algorithm.Peek})
	if err != nil || v.Allowed || v.Source != limit.SourceForwarded {
		t.Errorf("peek: %+v, %v", v, err)
	}
}

// A lost refund is an error, sent once, and nothing is given back here.
func TestRefundIsSentOnceAndNeverMinted(t *testing.T) {
	for _, cause := range []error{ErrTimeout, ErrUnreachable, owner.ErrFull} {
		f := newFixture(t, nil)
		var asked atomic.Int32
		f.publish(t, map[membership.NodeID]Peer{other: failing(cause, &asked)})
		name := f.nameOf(t, other)
		v, err := f.Decide(context.Background(), &algorithm.Charge{Counter: name, Rule: tokens(t, 10), Cost: 1, Mode: algorithm.Refund})
		if !errors.Is(err, cause) || v.Allowed || asked.Load() != 1 {
			t.Errorf("%v: verdict %+v, error %v, asked %d times", cause, v, err, asked.Load())
		}
		if f.witness.counts()[Reason(cause)] != 1 {
			t.Errorf("%v: observer was told %s", cause, f.witness.told())
		}
	}
}

// What may have been counted is never sent again.
func TestFailedCheckIsAskedOnce(t *testing.T) {
	for _, cause := range []error{ErrTimeout, ErrUnreachable, ErrOverloaded, ErrRejected, owner.ErrFull, context.DeadlineExceeded} {
		f := newFixture(t, nil)
		var asked atomic.Int32
		f.publish(t, map[membership.NodeID]Peer{other: failing(cause, &asked)})
		v := f.take(t, f.nameOf(t, other), withFailure(tokens(t, 10), limit.FailAllow), 1)
		if asked.Load() != 1 || v.Source != limit.SourceFallback || !v.Allowed {
			t.Errorf("%v: asked %d times, verdict %+v", cause, asked.Load(), v)
		}
		if f.witness.counts()[Reason(cause)] != 1 || Reason(cause) == "other" {
			t.Errorf("%v: observer was told %s", cause, f.witness.told())
		}
	}
}

func TestCancelledContextIsTheOnlyError(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		var asked atomic.Int32
		f.publish(t, map[membership.NodeID]Peer{other: failing(&transfer.NotMine{}, &asked)})
		name := f.nameOf(t, other)
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(7*time.Millisecond, cancel)
		start := time.Now()
		if _, err := f.Decide(ctx, &algorithm.Charge{Counter: name, Rule: tokens(t, 1), Cost: 1}); !errors.Is(err, context.Canceled) {
			t.Errorf("error %v", err)
		}
		if took := time.Since(start); took != 7*time.Millisecond {
			t.Errorf("took %v", took)
		}
		if got := f.witness.told(); got != "map[] []" {
			t.Errorf("observer was told %s", got)
		}
	})
}

// The caller's deadline, if it is the shorter, is the peer's; when it passes,
// on_failure answers.
func TestShorterDeadlineIsTheCallers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		hangs := peerFunc(func(_ *owner.Call, deadline int64) (limit.Verdict, error) {
			if in := time.Duration(deadline - wall()); in != 20*time.Millisecond {
				t.Errorf("deadline in %v", in)
			}
			time.Sleep(20 * time.Millisecond)
			return limit.Verdict{}, ErrTimeout
		})
		f.publish(t, map[membership.NodeID]Peer{other: hangs})
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
		defer cancel()
		v, err := f.Decide(ctx, &algorithm.Charge{Counter: f.nameOf(t, other), Rule: tokens(t, 10), Cost: 1})
		if err != nil || v.Source != limit.SourceFallback || !v.Allowed {
			t.Errorf("verdict %+v, %v", v, err)
		}
	})
}

// A verdict names the node that admitted, if it was another one. A denial does not: any
// node can repeat it.
func TestOwnerIsNamedOfWhatItAdmits(t *testing.T) {
	f := newFixture(t, nil)
	allowed := true
	f.publish(t, map[membership.NodeID]Peer{other: peerFunc(func(*owner.Call, int64) (limit.Verdict, error) {
		return limit.Verdict{Allowed: allowed}, nil
	})})
	rule := tokens(t, 10)
	ask := func(of membership.NodeID) limit.Verdict {
		charge := algorithm.Charge{Counter: f.nameOf(t, of), Rule: rule, Cost: 1}
		one, err := f.Decide(context.Background(), &charge)
		if err != nil {
			t.Fatal(err)
		}
		f.DecideEach(context.Background(), []owner.Call{{Charge: charge}}, func(_ int, v *limit.Verdict, err error) {
			if err != nil || v.Owner != one.Owner {
				t.Errorf("of %s: %d by one call, %d (%v) by many", of, one.Owner, v.Owner, err)
			}
		})
		return one
	}
	if v := ask(other); v.Owner != ring.Number(other) {
		t.Errorf("admitted by %s, which has number %d: %d", other, ring.Number(other), v.Owner)
	}
	if v := ask(self); v.Owner != 0 {
		t.Errorf("admitted here: %d", v.Owner)
	}
	if allowed = false; ask(other).Owner != 0 {
		t.Error("a denial names its owner")
	}
}

// silent answers nothing: each call runs out of time.
type silent struct{}

func (silent) Ask(calls []owner.Call, _ bool, deadline int64, to *batch.Inbox, first int) {
	n := len(calls)
	time.AfterFunc(time.Duration(deadline-wall()), func() {
		for i := range n {
			to.Put(first+i, &batch.Answer{Err: ErrTimeout})
		}
		to.Ring()
	})
}

// A call whose caller gives up while another node is asked returns at the end of a short
// deadline, or at once if it is a long one; nothing is decided.
func TestGivingUpOnASilentOwner(t *testing.T) {
	for deadline, until := range map[time.Duration]time.Duration{DefaultDeadline: DefaultDeadline, 5 * time.Second: 3 * time.Millisecond} {
		bubble.Test(t, func(t *testing.T) {
			f := newFixture(t, func(c *Config) { c.Deadline = deadline })
			f.publish(t, map[membership.NodeID]Peer{other: silent{}})
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(3*time.Millisecond, cancel)
			began := time.Now()
			_, err := f.Decide(ctx, &algorithm.Charge{Counter: f.nameOf(t, other), Rule: tokens(t, 10), Cost: 1})
			if took := time.Since(began); err != context.Canceled || took != until {
				t.Errorf("deadline %v: %v after %v", deadline, err, took)
			}
			if got := f.witness.told(); got != "map[] []" {
				t.Errorf("deadline %v: the observer was told %s", deadline, got)
			}
		})
	}
}

func TestDeadlinePassedIsNotSent(t *testing.T) {
	f := newFixture(t, nil)
	var asked atomic.Int32
	f.publish(t, map[membership.NodeID]Peer{other: failing(ErrTimeout, &asked)})
	ctx, cancel := context.WithDeadline(context.Background(), time.Now().Add(-time.Second))
	defer cancel()
	v, err := f.Decide(ctx, &algorithm.Charge{Counter: f.nameOf(t, other), Rule: tokens(t, 10), Cost: 1})
	if err != nil || v.Source != limit.SourceFallback || asked.Load() != 0 {
		t.Errorf("verdict %+v, %v, asked %d", v, err, asked.Load())
	}
}

// An owner that lacks the rule may say so at the last moment. It is not asked again then: it
// would charge a caller who has given up.
func TestUnknownRuleAtTheDeadline(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		asked := 0
		f.publish(t, map[membership.NodeID]Peer{other: peerFunc(func(_ *owner.Call, deadline int64) (limit.Verdict, error) {
			asked++
			time.Sleep(time.Duration(deadline - wall()))
			return limit.Verdict{}, ErrUnknownRule
		})})
		if v := f.take(t, f.nameOf(t, other), tokens(t, 10), 1); asked != 1 || v.Source != limit.SourceFallback {
			t.Errorf("asked %d times: %+v", asked, v)
		}
	})
}

func TestWithoutOwners(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		rule := tokens(t, 10)
		if v := f.take(t, []byte("k"), rule, 1); v.Source != limit.SourceFallback || v.Limit != 10 {
			t.Errorf("before the first ring: %+v", v)
		}
		f.Publish(ringOf(t), self, nil)
		if v := f.take(t, []byte("k"), rule, 1); v.Source != limit.SourceFallback || v.Remaining != 8 {
			t.Errorf("in an empty ring: %+v", v)
		}
		if _, _, ok := f.Locate([]byte("k")); ok {
			t.Error("somebody owns a counter of an empty ring")
		}
		if id, _ := f.OwnerOf(0); id != "" {
			t.Errorf("%q owns a partition of an empty ring", id)
		}
		time.Sleep(firstOwner)
		start := time.Now()
		if v := f.take(t, []byte("k"), rule, 1); v.Source != limit.SourceFallback || time.Since(start) != 0 {
			t.Errorf("later: %+v after %v", v, time.Since(start))
		}
		if got := f.witness.told(); got != "map[no_owner:3] [true]" {
			t.Errorf("observer was told %s", got)
		}
	})
}

// A cluster that is just starting has no owners for a moment.
func TestTheFirstOwnerIsWaitedFor(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		time.AfterFunc(12*time.Millisecond, func() { f.publish(t, nil) })
		start := time.Now()
		v := f.take(t, []byte("k"), tokens(t, 10), 1)
		if v.Source != limit.SourceOwner || time.Since(start) != 15*time.Millisecond {
			t.Errorf("verdict %+v after %v", v, time.Since(start))
		}
		if got := f.witness.told(); got != "map[] []" {
			t.Errorf("observer was told %s", got)
		}
	})
}

// An outage is told once when it starts and once when it is over.
func TestOutageIsToldOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		var asked atomic.Int32
		var broken atomic.Bool
		broken.Store(true)
		remote := tablePeer(table(params.Partitions, wall), &asked)
		f.publish(t, map[membership.NodeID]Peer{other: peerFunc(func(c *owner.Call, d int64) (limit.Verdict, error) {
			if broken.Load() {
				return limit.Verdict{}, ErrUnreachable
			}
			return remote(c, d)
		})})
		rule, name := tokens(t, 1000), f.nameOf(t, other)
		for range 10 { // every other check fails: still one outage
			f.take(t, name, rule, 1)
			broken.Store(!broken.Load())
			time.Sleep(time.Second)
		}
		broken.Store(false)
		time.Sleep(calm)
		f.take(t, name, rule, 1)
		if got := f.witness.told(); got != "map[unreachable:5] [true false]" {
			t.Errorf("observer was told %s", got)
		}
		if logs := f.logs.String(); strings.Count(logs, "\n") != 2 || !strings.Contains(logs, "owner=b") || !strings.Contains(logs, "failures=5") {
			t.Errorf("log: %s", logs)
		}
	})
}

// A denial that arrives after a refund may have been decided before it. It is
// not remembered: the cache would refuse what was given back.
func TestDenialOvertakenByARefund(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f, remote := newFixture(t, nil), table(params.Partitions, wall)
		rule := tokens(t, 1)
		slow := peerFunc(func(c *owner.Call, _ int64) (limit.Verdict, error) {
			v, err := answer(remote, c)
			if !v.Allowed {
				time.Sleep(10 * time.Millisecond)
			}
			return v, err
		})
		f.publish(t, map[membership.NodeID]Peer{other: slow})
		name := f.nameOf(t, other)
		f.take(t, name, rule, 1)
		time.AfterFunc(5*time.Millisecond, func() {
			if _, err := f.Decide(context.Background(), &algorithm.Charge{Counter: name, Rule: rule, Cost: 1, Mode: algorithm.Refund}); err != nil {
				t.Error(err)
			}
		})
		if v := f.take(t, name, rule, 1); v.Allowed {
			t.Fatalf("before the refund: %+v", v)
		}
		if v := f.take(t, name, rule, 1); !v.Allowed || v.Source != limit.SourceForwarded {
			t.Errorf("after the refund: %+v", v)
		}
	})
}

// A process whose name a later one has taken asks that one like any other node.
func TestLaterProcessOfOurNameIsAnotherNode(t *testing.T) {
	f := newFixture(t, nil)
	var asked atomic.Int32
	later := tablePeer(table(params.Partitions, wall), &asked)
	f.Publish(ringOf(t, self), "", func(membership.NodeID) Peer { return later })
	rule := tokens(t, 1)
	for i, want := range []limit.Source{limit.SourceForwarded, limit.SourceForwarded, limit.SourceDenyCache} {
		if v := f.take(t, []byte("k"), rule, 1); v.Source != want || v.Allowed != (i == 0) {
			t.Errorf("check %d: %+v", i, v)
		}
	}
}

// fullTable has no room for a counter.
type fullTable struct{ asked int }

func (l *fullTable) Decide(int64, *owner.Call, *limit.Verdict) (*batch.Inbox, error) {
	l.asked++
	return nil, owner.ErrFull
}

func (l *fullTable) Cancel(int, owner.Late) {}

func (l *fullTable) DecideFrame(_, _ int64, _ []owner.Call, results []owner.Result, _ owner.Late, _ uint64) {
	l.asked++
	fail(results, owner.ErrFull)
}

// A table that is full is asked once: to refuse a counter it looks for room,
// and counts that it found none.
func TestFullTableIsAskedOnce(t *testing.T) {
	local := &fullTable{}
	f := newFixture(t, func(c *Config) { c.Local = local })
	f.publish(t, nil)
	v := f.take(t, f.nameOf(t, self), tokens(t, 10), 1)
	if !v.Allowed || v.Source != limit.SourceFallback || local.asked != 1 {
		t.Errorf("verdict %+v, asked %d times", v, local.asked)
	}
	if _, err := f.Decide(context.Background(), &algorithm.Charge{
		Counter: f.nameOf(t, self), Rule: tokens(t, 10), Cost: 1, Mode: algorithm.Refund,
	}); !errors.Is(err, owner.ErrFull) || local.asked != 2 {
		t.Errorf("a refund: %v, asked %d times", err, local.asked)
	}
	if got := f.witness.told(); got != "map[full:2] [true]" {
		t.Errorf("observer was told %s", got)
	}
}

// waiting puts off each call, or if it has charged it before, the answer.
type waiting struct {
	tableLocal
	t         *testing.T
	after     time.Duration
	charges   bool
	cancelled int
}

func (l *waiting) Decide(now int64, c *owner.Call, v *limit.Verdict) (*batch.Inbox, error) {
	if !l.charges {
		return nil, owner.ErrNotHolder
	}
	late, err := batch.NewInbox(), l.Table.Decide(now, c, v)
	answer := owner.Result{Verdict: *v}
	time.AfterFunc(l.after, func() { owner.Inbox{Inbox: late}.Answer(0, 0, answer) })
	return late, err
}

func (l *waiting) DecideFrame(now, deadline int64, calls []owner.Call, results []owner.Result, late owner.Late, frame uint64) {
	if l.charges || now != wall() || deadline != now+int64(DefaultDeadline) || len(calls) != 1 {
		l.t.Errorf("%d calls at %d until %d", len(calls), now-wall(), deadline-now)
	}
	c := calls[0]
	time.AfterFunc(l.after, func() {
		var r owner.Result
		r.Err = l.Table.Decide(wall(), &c, &r.Verdict)
		late.Answer(frame, 0, r)
	})
	results[0] = owner.Result{Err: owner.ErrLater}
}

func (l *waiting) Cancel(int, owner.Late) { l.cancelled++ }

// What is decided here may take all the time there is.
func TestLocalMayWaitUntilTheDeadline(t *testing.T) {
	for _, charges := range []bool{false, true} {
		for _, after := range []time.Duration{30 * time.Millisecond, 70 * time.Millisecond} {
			bubble.Test(t, func(t *testing.T) {
				var local *waiting
				f := newFixture(t, func(c *Config) {
					local = &waiting{tableLocal: c.Local.(tableLocal), t: t, after: after, charges: charges}
					c.Local = local
				})
				f.publish(t, nil)
				start, want, took := time.Now(), limit.SourceOwner, after
				if after > DefaultDeadline {
					want, took = limit.SourceFallback, DefaultDeadline
				}
				v, err := f.Decide(context.Background(), &algorithm.Charge{Counter: f.nameOf(t, self), Rule: tokens(t, 10), Cost: 1})
				if err != nil || !v.Allowed || v.Source != want || time.Since(start) != took {
					t.Errorf("charged %v: %+v, %v after %v", charges, v, err, time.Since(start))
				}
				if waits := len(f.witness.waits); waits != map[bool]int{true: 1}[want == limit.SourceOwner] || local.cancelled != 1-waits {
					t.Errorf("charged %v: %d waits were timed, %d cancelled", charges, waits, local.cancelled)
				}
			})
		}
	}
}

// A search that has waited here has the rest of the time, not all of it anew; a
// context's deadline is told to the next one asked.
func TestTheRestOfTheTimeIsForTheNext(t *testing.T) {
	for _, tt := range []struct{ timeout, left time.Duration }{{time.Hour, 20 * time.Millisecond}, {40 * time.Millisecond, 10 * time.Millisecond}} {
		bubble.Test(t, func(t *testing.T) {
			f := newFixture(t, func(c *Config) {
				c.Local = localFunc(func(int64, int64, *owner.Call, *limit.Verdict) error {
					time.Sleep(30 * time.Millisecond)
					return &transfer.NotMine{Hint: other}
				})
			})
			f.publish(t, map[membership.NodeID]Peer{other: peerFunc(func(_ *owner.Call, deadline int64) (limit.Verdict, error) {
				if left := time.Duration(deadline - wall()); left != tt.left {
					t.Errorf("%v are left; want %v", left, tt.left)
				}
				return limit.Verdict{Allowed: true}, nil
			})})
			ctx, cancel := context.WithTimeout(context.Background(), tt.timeout)
			defer cancel()
			if v, err := f.Decide(ctx, &algorithm.Charge{Counter: f.nameOf(t, self), Rule: tokens(t, 10), Cost: 1}); err != nil || v.Source != limit.SourceForwarded {
				t.Errorf("verdict %+v, %v", v, err)
			}
		})
	}
}

// What has run out of time here may have been counted: it is a timeout like
// another's, and is sent nowhere.
func TestLocalTimeoutIsAskedOnce(t *testing.T) {
	var asked atomic.Int32
	f := newFixture(t, func(c *Config) {
		c.Local = localFunc(func(int64, int64, *owner.Call, *limit.Verdict) error {
			asked.Add(1)
			return context.DeadlineExceeded
		})
	})
	f.publish(t, nil)
	charge := algorithm.Charge{Counter: f.nameOf(t, self), Rule: withFailure(tokens(t, 10), limit.FailDeny), Cost: 1}
	if v, err := f.Decide(context.Background(), &charge); err != nil || v.Allowed || v.Source != limit.SourceFallback || asked.Load() != 1 {
		t.Errorf("verdict %+v, %v, asked %d times", v, err, asked.Load())
	}
	charge.Mode = algorithm.Refund
	if _, err := f.Decide(context.Background(), &charge); !errors.Is(err, context.DeadlineExceeded) || asked.Load() != 2 {
		t.Errorf("a refund: %v, asked %d times", err, asked.Load())
	}
	if got := f.witness.told(); got != "map[timeout:2] [true]" {
		t.Errorf("observer was told %s", got)
	}
	if logs := f.logs.String(); !strings.Contains(logs, "owner=a") {
		t.Errorf("log: %s", logs)
	}
}

// Nobody waits for the verdict of a call that was cancelled while it waited here, and
// this node hears of that.
func TestLocalCancelled(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var local *waiting
		f := newFixture(t, func(c *Config) {
			local = &waiting{tableLocal: c.Local.(tableLocal), t: t, after: 30 * time.Millisecond}
			c.Local = local
		})
		f.publish(t, nil)
		ctx, cancel := context.WithCancel(context.Background())
		start := time.Now()
		time.AfterFunc(time.Millisecond, cancel)
		if _, err := f.Decide(ctx, &algorithm.Charge{Counter: f.nameOf(t, self), Rule: tokens(t, 1), Cost: 1}); !errors.Is(err, context.Canceled) {
			t.Errorf("error %v", err)
		}
		if got := f.witness.told(); got != "map[] []" || local.cancelled != 1 || time.Since(start) != time.Millisecond {
			t.Errorf("after %v, %d cancelled; the observer was told %s", time.Since(start), local.cancelled, got)
		}
	})
}
