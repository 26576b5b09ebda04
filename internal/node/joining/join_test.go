package joining

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/owner/driver"
)

var errDamaged = errors.New("the stored rules are damaged")

func TestTheStepsToServing(t *testing.T) {
	for name, tt := range map[string]struct {
		given change
		want  string
	}{
		"joins": {
			members(serving("a"), waiting("b")),
			"load disk, adopt seed, adopt seed, announce seed, fetch rules, serve, learn birth",
		},
		"begins": {
			all(begin, remembers("a", "gone", "self"), members(waiting("a"), waiting("b")), func(w *world) { w.strangers = []membership.NodeID{"b"} }),
			"load disk, adopt seed, begin without [gone], adopt seed, announce seed, exchange [a], fetch rules, serve, learn birth",
		},
	} {
		bubble.Test(t, func(t *testing.T) {
			w := start(Settings{}, tt.given)
			defer w.stop()
			err := w.joiner.Await(t.Context(), time.Now().Add(time.Minute))
			got := strings.ReplaceAll(describe(w.callsOf("")), "0s ", "")
			if err != nil || got != tt.want || !w.joiner.HasServed() {
				t.Errorf("%s: returned %v after %s", name, err, got)
			}
		})
	}
}

func TestWhatAwaitReturns(t *testing.T) {
	const limit = 10 * time.Second
	laterRun := &driver.LaterRunError{Boot: 9}
	for name, tt := range map[string]struct {
		given change
		err   error
		took  time.Duration
		state State
	}{
		"serves":                       {all(), nil, 0, Serving},
		"keeps looking":                {untried, nil, limit, Sharing},
		"starved while it acquires":    {func(w *world) { w.acquireTime = time.Hour }, nil, limit, Acquiring},
		"some member lists are absent": {func(w *world) { w.exchangeErr = context.DeadlineExceeded }, nil, 0, Serving},
		"another placement":            {all(untried, func(w *world) { w.joinErr = gossip.ErrPlacement }), gossip.ErrPlacement, 0, Gathering},
		"damaged rules":                {func(w *world) { w.rulesErr = errDamaged }, errDamaged, 0, Acquiring},
		"a later run in the exchange":  {func(w *world) { w.exchangeErr = laterRun }, laterRun, 0, Acquiring},
		"a later run in the handoff":   {func(w *world) { w.serveErr = laterRun }, laterRun, 0, Acquiring},
	} {
		bubble.Test(t, func(t *testing.T) {
			w := start(Settings{}, tt.given)
			defer w.stop()
			err := w.joiner.Await(t.Context(), w.began.Add(limit))
			took := time.Since(w.began)
			w.pass(2 * time.Minute) // after an error, the Joiner does nothing more
			state := w.joiner.Progress().State
			if !errors.Is(err, tt.err) || took != tt.took || state != tt.state || w.joiner.HasServed() != (state == Serving) {
				t.Errorf("%s: returned %v after %v, and is %v", name, err, took, state)
			}
		})
	}
}

func TestAwaitEndsWithItsContext(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := start(joinsFirst)
		defer w.stop()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := w.joiner.Await(ctx, w.began.Add(time.Minute)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("returned %v", err)
		}
	})
}

func TestAnErrorThatNobodyAwaitsIsShownAndRetried(t *testing.T) {
	rules := func(err error) change { return func(w *world) { w.rulesErr = err } }
	tell(t, map[string]story{
		"it lasts": {given: rules(errDamaged), states: "0s refused", roles: "none", reason: errDamaged.Error()},
		"it ends":  {given: rules(errDamaged), then: at{70: rules(nil)}, states: "0s refused, 120s serving"},
	})
}

// The node waits to hear whether the others reach it, and would serve when that wait ends.
func TestANodeThatStopsDoesNotServeForAMoment(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := start(Settings{}, members(serving("a")), reach(errNoAnswer))
		w.pass(time.Second)
		w.stop()
		if len(w.roles()) > 0 || w.joiner.HasServed() || time.Since(w.began) > time.Second {
			t.Errorf("stopped after %v with the roles %q", time.Since(w.began), describe(w.roles()))
		}
	})
}

func TestTheEndOfTheSearchIsNoticedWithoutAChangeOfMembers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := start(expects(1), untried)
		defer w.stop()
		w.pass(120 * time.Millisecond)
		w.mu.Lock()
		w.search.Complete = true
		w.mu.Unlock()
		w.pass(time.Second)
		if got := describe(w.roles()); got != "0.15s serve" {
			t.Errorf("the roles are %q", got)
		}
	})
}

func fleet(size int, member func(membership.NodeID) membership.Member) (others []membership.Member) {
	for i := range size {
		others = append(others, member(membership.NodeID(fmt.Sprint("node", i))))
	}
	return others
}

func TestANodeAsksOneMemberOfAFleetThatServes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := start(Settings{}, members(fleet(40, serving)...))
		w.detach()
		w.stop()
		if w.asked != 1 || !w.joiner.HasServed() {
			t.Errorf("asked %d members, and is %v", w.asked, w.joiner.Progress().State)
		}
	})
}

func TestANodeAsksAFleetThatStartsAtALimitedRate(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const size, seconds = 40, 9
		w := start(expects(100), members(fleet(size, waiting)...))
		w.detach()
		for range 10 * seconds {
			w.pass(time.Second / 10)
			w.apply(all())
		}
		w.apply(members(append(fleet(size, waiting), serving("a"))...))
		w.stop()
		if w.asked > 20*seconds+size {
			t.Errorf("asked %d times in %d seconds", w.asked, seconds)
		}
		if got := describe(w.roles()); got != "9s serve" {
			t.Errorf("the first member that serves does not end the pause: %q", got)
		}
	})
}
