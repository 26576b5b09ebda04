package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/hold/holds"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// callers is enough keys for the counters to lie at all nodes, and for a hand-off to take several messages.
const callers = 70

func llmCall(key int) limit.Request { return limit.Request{Key: fmt.Sprint(key), Tier: "llm"} }

// keepCalls starts one call for each of the callers, as HTTP does, and returns the ids.
func keepCalls(t *testing.T, n *Node, ttl time.Duration) (ids []string) {
	t.Helper()
	for key := range callers {
		h, _ := reserve(t, n, llmCall(key))
		ids = append(ids, n.Keep(h, ttl))
	}
	return ids
}

func wantAllLeft(t *testing.T, n *Node, want string) {
	t.Helper()
	for key := range callers {
		if got := standing(t, n, llmCall(key)); !strings.HasPrefix(got, want) {
			t.Errorf("caller %d has %s; want %s", key, got, want)
			return
		}
	}
}

const (
	oneCallRuns = "parallel 3+1; tokens 8000+2000; "
	oneCallPaid = "parallel 4+0; tokens 9500+0; "
)

func TestKeptHoldsOutliveARollingRestart(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		configs := lasting(t, m, 3, holdRules())
		nodes := startAll(t, configs...)
		settle(t, nodes...)
		ids := keepCalls(t, nodes[0], time.Minute)
		for i := range nodes {
			if err := nodes[i].Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			other := nodes[(i+1)%3]
			for range 8 { // an owner ends the holds of a node 300 ms after it has gone
				wantAllLeft(t, other, oneCallRuns)
				time.Sleep(150 * time.Millisecond)
			}
			nodes[i] = start(t, configs[i])
			if unknown, err := nodes[i].Renew(t.Context(), ids, time.Minute); len(unknown) > 0 || err != nil {
				t.Errorf("%d holds are unknown to a node that has just started: %v", len(unknown), err)
			}
			settle(t, nodes...)
		}
		defer stop(t, nodes...)
		for key, id := range ids {
			if err := nodes[key%3].Settle(t.Context(), id, 500); err != nil {
				t.Error(err)
			}
		}
		wantAllLeft(t, nodes[0], oneCallPaid)
		time.Sleep(holds.RememberSettled + time.Second)
		for _, n := range nodes {
			if adopted := len(n.holds.Keeper.FindHolds()) - 1; adopted > 0 {
				t.Errorf("%s still has %d adopted holders", n.Name(), adopted)
			}
			if err := n.Settle(t.Context(), ids[0], 500); !errors.Is(err, requests.ErrNoHold) {
				t.Errorf("%s settles a hold that ended long ago: %v", n.Name(), err)
			}
		}
	})
}

// Each settle arrives at another moment of the hand-off, and is repeated afterwards.
func TestSettlesDuringAHandOffAreChargedOnce(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := holding(t, newMemory(), 3)
		defer stop(t, nodes[:2]...)
		ids := keepCalls(t, nodes[2], time.Minute)
		if err := nodes[2].Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		var all sync.WaitGroup
		for key, id := range ids {
			all.Go(func() {
				time.Sleep(time.Duration(key*key) * 50 * time.Microsecond)
				if err := nodes[key%2].Settle(t.Context(), id, 500); err != nil {
					t.Errorf("caller %d: %v", key, err)
				}
			})
		}
		if err := nodes[2].Leave(t.Context()); err != nil {
			t.Error(err)
		}
		all.Wait()
		for key, id := range ids {
			if err := nodes[key%2].Settle(t.Context(), id, 900); err != nil {
				t.Errorf("caller %d, again: %v", key, err)
			}
		}
		time.Sleep(2 * time.Minute)
		wantAllLeft(t, nodes[0], oneCallPaid)
	})
}

func TestAnAdoptedHoldKeepsItsTTL(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := holding(t, newMemory(), 2)
		defer stop(t, nodes[0])
		keepCalls(t, nodes[1], 15*time.Second)
		stop(t, nodes[1]) // takes 10 seconds
		wantAllLeft(t, nodes[0], oneCallRuns)
		time.Sleep(6 * time.Second)
		wantAllLeft(t, nodes[0], "parallel 4+0; tokens 8000+0; ")
	})
}

type wrapped struct{ *limit.Hold }

func TestAHoldThatCannotMoveIsChargedWhatItHolds(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := holding(t, newMemory(), 2)
		defer stop(t, nodes[0])
		h, _ := reserve(t, nodes[1], llmCall(0))
		id := nodes[1].Keep(new(limit.NewHold(wrapped{h})), time.Hour)
		stop(t, nodes[1])
		wantLeft(t, nodes[0], llmCall(0), "parallel 4+0; tokens 8000+0; calls 99+0; ")
		if err := nodes[0].Settle(t.Context(), id, 1); !errors.Is(err, requests.ErrNoHold) {
			t.Error(err)
		}
	})
}

func TestHoldsGoToANodeThatAnswers(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for silent := range 2 {
		bubble.Test(t, func(t *testing.T) {
			m := newMemory()
			nodes := holding(t, m, 3)
			defer stop(t, nodes[:2]...)
			ids := keepCalls(t, nodes[2], time.Minute)
			if err := nodes[2].Drain(t.Context()); err != nil {
				t.Fatal(err)
			}
			m.isolate(silent)
			nodes[2].holds.Leave(t.Context())
			m.heal(silent)
			stop(t, nodes[2])
			for _, id := range ids {
				if err := nodes[silent].Settle(t.Context(), id, 500); err != nil {
					t.Fatal(err)
				}
			}
			wantAllLeft(t, nodes[0], oneCallPaid)
		})
	}
}

func TestAFullStopKeepsSettledCostsAndChargesRunningCalls(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		configs := lasting(t, newMemory(), 3, holdRules())
		nodes := startAll(t, configs...)
		settle(t, nodes...)
		time.Sleep(2 * time.Second)
		var stopping sync.WaitGroup
		for i, n := range nodes {
			ids := keepCalls(t, n, time.Minute)
			stopping.Go(func() {
				time.Sleep(time.Second)
				if err := n.Drain(t.Context()); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Duration(i) * 300 * time.Millisecond)
				if i > 0 { // the calls of the first node are still running at the end
					for _, id := range ids {
						if err := n.Settle(t.Context(), id, 500); err != nil {
							t.Error(err)
						}
					}
				}
				if err := n.Leave(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		stopping.Wait()
		nodes = startAll(t, configs...)
		defer stopAll(t, nodes...)
		for _, n := range nodes {
			awaitServing(t, n, time.Minute)
		}
		wantAllLeft(t, nodes[0], "parallel 4+0; tokens 7000+0; ")
	})
}

func TestALoneNodeKeepsItsHoldsWhileItDrains(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := holding(t, newMemory(), 1)[0]
		defer stop(t, n)
		ids := keepCalls(t, n, time.Minute)
		if err := n.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		wantAllLeft(t, n, oneCallRuns)
		for _, id := range ids {
			if err := n.Settle(t.Context(), id, 500); err != nil {
				t.Fatal(err)
			}
		}
		wantAllLeft(t, n, oneCallPaid)
	})
}

func TestASettleIsConfirmedOnlyByTheOwners(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := holding(t, m, 3)
		defer stop(t, nodes...)
		ids := keepCalls(t, nodes[0], time.Minute)
		m.isolate(2)
		var unconfirmed []string
		var mu sync.Mutex
		var all sync.WaitGroup
		for _, id := range ids {
			all.Go(func() {
				err := nodes[1].Settle(t.Context(), id, 500)
				if _, retry := errors.AsType[*holds.UnconfirmedError](err); retry {
					mu.Lock()
					defer mu.Unlock()
					unconfirmed = append(unconfirmed, id)
				} else if err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		m.heal(2)
		if len(unconfirmed) == 0 {
			t.Error("all settles are confirmed while an owner is cut off")
		}
		time.Sleep(3 * holds.RememberSettled)
		for _, id := range unconfirmed {
			if err := nodes[1].Settle(t.Context(), id, 900); err != nil {
				t.Errorf("the retry fails: %v", err)
			}
		}
		wantAllLeft(t, nodes[2], oneCallPaid)
	})
}

// The rule has durability: sync, so the replica has a cost when its settle is confirmed.
func TestAConfirmedCostOutlivesItsHolderAndOwner(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := holding(t, m, 3)
		defer nodes[2].close(context.Background())
		defer stop(t, nodes[:2]...)
		for _, id := range keepCalls(t, nodes[2], time.Minute) {
			if err := nodes[2].Settle(t.Context(), id, 500); err != nil {
				t.Fatal(err)
			}
		}
		m.kill(2)
		time.Sleep(5 * time.Second)
		wantAllLeft(t, nodes[0], oneCallPaid)
	})
}

// Envoy's settles are not confirmed, so their ids no longer lead to their costs.
func TestCostsOnTheirWayAreHandedOff(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		m := newMemory()
		nodes := holding(t, m, 3)
		defer nodes[2].close(context.Background())
		defer stop(t, nodes[:2]...)
		ids := keepCalls(t, nodes[2], time.Minute)
		m.isolate(2)
		for _, id := range ids {
			nodes[2].holds.Envoy.SettleAll(t.Context(), []descriptor.Settlement{{ID: id, Cost: 500}})
		}
		handoff := nodes[2].holds.Requester.Freeze()
		m.kill(2)
		if !nodes[1].holds.Keeper.AdoptHolds(t.Context(), handoff) {
			t.Fatal("the holds are not adopted")
		}
		time.Sleep(10 * time.Second)
		wantAllLeft(t, nodes[0], oneCallPaid)
	})
}

func TestAnAdoptionThatCameTooLateIsUndone(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := holding(t, newMemory(), 3)
		defer stop(t, nodes[:2]...)
		ids := keepCalls(t, nodes[2], time.Minute)
		if err := nodes[2].Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		handoff := nodes[2].holds.Requester.Freeze()
		late, cancel := context.WithCancel(t.Context())
		cancel()
		for _, n := range nodes[:2] {
			n.holds.Keeper.AdoptHolds(late, handoff)
		}
		stop(t, nodes[2])
		for _, id := range ids {
			if err := nodes[0].Settle(t.Context(), id, 500); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(3 * time.Second)
		if copies := nodes[1].holds.Len(); copies > 0 {
			t.Errorf("%d holds have a second copy", copies)
		}
		wantAllLeft(t, nodes[0], oneCallPaid)
	})
}

func TestANodeDoesNotTakeItsOwnHoldsBack(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := holding(t, newMemory(), 1)[0]
		defer stop(t, n)
		keepCalls(t, n, time.Minute)
		if n.holds.Keeper.AdoptHolds(t.Context(), n.holds.Requester.Freeze()) {
			t.Error("the node adopts the holds that it is handing off")
		}
	})
}
