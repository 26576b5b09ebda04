package forward

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// cutOff is a router in a ring of four whose other nodes cannot be reached.
func cutOff(t testing.TB, change func(*Config)) *fixture {
	f := newFixture(t, change)
	var asked atomic.Int32
	dead := failing(ErrUnreachable, &asked)
	f.publish(t, map[membership.NodeID]Peer{other: dead, third: dead, "d": dead})
	return f
}

func TestFallbackAdmitsAShare(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := cutOff(t, nil)
		rule, name := tokens(t, 100), f.nameOf(t, other)
		admitted := 0
		for range 100 {
			if v := f.take(t, name, rule, 1); v.Allowed {
				admitted++
			} else if v.RetryAfter <= 0 || v.Limit != 25 || algorithm.RuleOf(v.Rule) != rule {
				t.Fatalf("verdict %+v", v)
			}
		}
		if admitted != 25 {
			t.Errorf("admitted %d of 100 as one of four", admitted)
		}
	})
}

// What this node knows to be used up gets no share, and what is not is shared as ever.
func TestFallbackRefusesWhatIsUsedUp(t *testing.T) {
	for used, want := range map[int64]int{100: 0, 99: 25} {
		f := cutOff(t, nil)
		rule, name := ruleOf(t, limit.Spec{Algorithm: limit.TokenBucket, Limit: 100, Window: 1000 * time.Hour}), f.nameOf(t, other)
		partition, _, _ := f.Locate(name)
		replica := owner.Call{ID: owner.Seed(1).ID(name), Partition: partition, Charge: algorithm.Charge{Counter: name, Rule: rule, Cost: used}}
		if _, err := answer(f.local, &replica); err != nil {
			t.Fatal(err)
		}
		f.local.SetPhase(partition, owner.Released)
		admitted := 0
		for range 100 {
			if v := f.take(t, name, rule, 1); v.Allowed {
				admitted++
			} else if v.RetryAfter <= 0 || v.Source != limit.SourceFallback || algorithm.RuleOf(v.Rule) != rule {
				t.Fatalf("verdict %+v", v)
			}
		}
		if admitted != want {
			t.Errorf("%d of 100 are used; a fourth of the cluster admits %d more, want %d", used, admitted, want)
		}
	}
}

func TestOnFailureAllowAndDeny(t *testing.T) {
	f := cutOff(t, nil)
	name := f.nameOf(t, other)
	allow, deny := withFailure(tokens(t, 2), limit.FailAllow), withFailure(tokens(t, 2), limit.FailDeny)
	for range 5 {
		if v := f.take(t, name, allow, 1); v != (limit.Verdict{Allowed: true, Source: limit.SourceFallback, Rule: allow.Public(), Limit: 2, Remaining: 2}) {
			t.Errorf("allow: %+v", v)
		}
		if v := f.take(t, name, deny, 1); v != (limit.Verdict{Reason: limit.Unavailable, Source: limit.SourceFallback, Rule: deny.Public(), Limit: 2}) {
			t.Errorf("deny: %+v", v)
		}
	}
}

// A share is at least one unit. A cost above the share is not the request's fault, but a cost above the limit is.
func TestFallbackShareTooSmall(t *testing.T) {
	f := cutOff(t, nil)
	name := f.nameOf(t, other)
	for _, want := range []bool{true, false} {
		if v := f.take(t, name, tokens(t, 3), 1); v.Allowed != want {
			t.Errorf("3 among 4: %+v", v)
		}
	}
	if v := f.take(t, name, tokens(t, 100), 26); v.Allowed || v.Reason != limit.Unavailable {
		t.Errorf("26 of 100 among 4: %+v", v)
	}
	if v := f.take(t, name, tokens(t, 100), 101); v.Allowed || v.Reason != limit.CostExceedsLimit {
		t.Errorf("101 of 100: %+v", v)
	}
}

// The node's capacity bounds all counters together, and what it refuses is not
// charged to the counter.
func TestFallbackCapacity(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := cutOff(t, func(c *Config) { c.FallbackCapacity = 40 })
		rule := tokens(t, 400)
		names := make([][]byte, 0, 100)
		for i := 0; len(names) < cap(names); i++ {
			name := fmt.Appendf(nil, "spray-%d", i)
			if _, id, _ := f.Locate(name); id != self {
				names = append(names, name)
			}
		}
		admitted := 0
		for _, name := range names {
			switch v := f.take(t, name, rule, 1); {
			case v.Allowed:
				admitted++
			case v.RetryAfter != 100*time.Millisecond || v.Remaining != 100:
				t.Fatalf("verdict %+v", v)
			}
		}
		if admitted != 10 {
			t.Errorf("admitted %d, with 40 a second among 4", admitted)
		}
		time.Sleep(time.Second)
		if v := f.take(t, names[99], rule, 1); !v.Allowed || v.Remaining != 99 {
			t.Errorf("a second later: %+v", v)
		}
	})
}

// An owner that comes and goes does not give out a fresh share each time.
func TestFallbackIsKeptWarm(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := cutOff(t, nil)
		rule, name := tokens(t, 100), f.nameOf(t, other)
		for range 25 {
			f.take(t, name, rule, 1)
		}
		var asked atomic.Int32
		alive := tablePeer(table(params.Partitions, wall), &asked)
		dead := failing(ErrUnreachable, &asked)
		f.publish(t, map[membership.NodeID]Peer{other: alive, third: alive, "d": alive})
		if v := f.take(t, name, rule, 1); v.Source != limit.SourceForwarded {
			t.Fatalf("verdict %+v", v)
		}
		f.publish(t, map[membership.NodeID]Peer{other: dead, third: dead, "d": dead})
		if v := f.take(t, name, rule, 1); v.Allowed || v.Source != limit.SourceFallback {
			t.Errorf("in the second outage: %+v", v)
		}
	})
}

// When the cluster's size changes, shares and capacity change with it, and what
// was used stays used.
func TestFallbackFollowsTheRingsSize(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := cutOff(t, func(c *Config) { c.FallbackCapacity = 80 })
		rule, name := tokens(t, 100), f.nameOf(t, other)
		for range 20 {
			f.take(t, name, rule, 1)
		}
		var asked atomic.Int32
		f.publish(t, map[membership.NodeID]Peer{other: failing(ErrUnreachable, &asked)})
		name2 := f.nameOf(t, other)
		if v := f.take(t, name2, rule, 1); !v.Allowed || v.Limit != 50 {
			t.Errorf("as one of two: %+v", v)
		}
		left := 0
		for f.take(t, name2, tokens(t, 1000), 1).Allowed {
			left++
		}
		if left != 19 {
			t.Errorf("%d were left of a capacity of 40, of which 21 were used", left)
		}
	})
}

func TestFallbackPeekTakesNothing(t *testing.T) {
	f := cutOff(t, func(c *Config) { c.FallbackCapacity = 4 })
	rule, name := tokens(t, 4), f.nameOf(t, other)
	for range 3 {
		v, err := f.Decide(t.Context(), &algorithm.Charge{Counter: name, Rule: rule, Cost: 1, Mode: algorithm.Peek})
		if err != nil || !v.Allowed || v.Remaining != 1 || v.Source != limit.SourceFallback {
			t.Errorf("peek: %+v, %v", v, err)
		}
	}
	if v := f.take(t, name, rule, 1); !v.Allowed {
		t.Errorf("take: %+v", v)
	}
}

// Full tables admit nothing: there is no room to count in.
func TestFallbackWithoutRoom(t *testing.T) {
	f := cutOff(t, func(c *Config) {
		c.Fallback = full{}
	})
	if v := f.take(t, f.nameOf(t, other), tokens(t, 100), 1); v.Allowed || v.Reason != limit.Unavailable {
		t.Errorf("verdict %+v", v)
	}
}

// The owner, this very node, has no room for a new counter: on_failure.
func TestOwnTableFull(t *testing.T) {
	f := newFixture(t, func(c *Config) {
		c.Local = localFunc(func(int64, int64, *owner.Call, *limit.Verdict) error { return owner.ErrFull })
	})
	f.publish(t, nil)
	v := f.take(t, f.nameOf(t, self), tokens(t, 10), 1)
	if v.Source != limit.SourceFallback || !v.Allowed || f.witness.counts()["full"] != 1 {
		t.Errorf("verdict %+v, observer was told %s", v, f.witness.told())
	}
}

type full struct{}

func (full) Decide(int64, *owner.Call, *limit.Verdict) error { return owner.ErrFull }
func (full) RuleOf(int, owner.ID) *algorithm.Rule            { return nil }
