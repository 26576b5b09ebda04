package ringlimittest_test

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

func ExampleLimiter_Reserve() {
	tokens := rules.Rule{Name: "tokens", Algorithm: limit.SlidingWindowLog, Limit: 1000, Window: time.Minute}
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", tokens)))
	show := func() {
		v, _ := l.Check(context.Background(), limit.Request{Key: "a", Peek: true})
		fmt.Println(v.Remaining, "left,", v.InUse, "in use")
	}
	hold, _, _ := l.Reserve(context.Background(), limit.Request{Key: "a", Cost: 800})
	show()
	l.Advance(time.Minute) // the hold lapses
	show()
	hold.Settle(900)
	show()
	// Output:
	// 200 left, 800 in use
	// 1000 left, 0 in use
	// 900 left, 0 in use
}

func startNode(t *testing.T, set *rules.Set) *node.Node {
	node, err := node.Start(t.Context(), node.Config{Name: "node", Rules: rulestest.Internal(set), Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0", Deadline: time.Minute / 2})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Leave(context.Background()) })
	return node
}

func yearly() *rules.Set {
	const year = 8760 * time.Hour
	tokens, calls := rules.Per("tokens", 101, year), rules.Per("calls", 13, year)
	tokens.Estimate, calls.PerRequest = 30, true
	return rules.MustNew(rules.Tier("default", tokens, calls, rules.AtOnce("parallel", 3), rules.Per("plain", 5003, year)))
}

func TestLawReservesAsANode(t *testing.T) {
	set, ctx, runs := yearly(), t.Context(), 0
	node := startNode(t, set)
	each := func(v limit.Verdict, err error) (text string) { // time decides which of two equals binds
		for _, l := range v.Limits() {
			text += fmt.Sprintln(l.Rule.Name, l.Allowed, l.Reason, l.Remaining, l.Held, l.InUse)
		}
		return fmt.Sprintln(text, v.Allowed, err)
	}
	rapid.Check(t, func(t *rapid.T) {
		runs++
		l := ringlimittest.New(set)
		var running [][2]*limit.Hold
		for range 12 {
			req := limit.Request{
				Key: fmt.Sprint(runs), Cost: rapid.SampledFrom([]int64{0, 0, 7, 60}).Draw(t, "cost"),
				AsRuled: rapid.Bool().Draw(t, "as ruled"), Peek: rapid.IntRange(0, 5).Draw(t, "peek") == 5,
			}
			wantHold, want, wantErr := node.Reserve(ctx, req)
			gotHold, got, err := l.Reserve(ctx, req)
			if got.Allowed != want.Allowed || (gotHold == nil) != (wantHold == nil) || got.Allowed && each(got, err) != each(want, wantErr) {
				t.Fatalf("%+v:\n%s\nwant\n%s", req, each(got, err), each(want, wantErr))
			}
			if running = append(running, [2]*limit.Hold{wantHold, gotHold}); rapid.Bool().Draw(t, "settle") {
				cost := rapid.Int64Range(-1, 40).Draw(t, "spent")
				running[0][0].Settle(cost)
				running[0][1].Settle(cost)
				running = running[1:]
			}
		}
	})
}

// The limit of an address over all its keys holds where its rule does, and then was not charged.
func TestRefundsGiveNothingToAnAddressThatHeld(t *testing.T) {
	type limiter interface {
		Reserve(context.Context, limit.Request) (*limit.Hold, limit.Verdict, error)
		RefundCharged(context.Context, limit.Request, limit.Verdict) (limit.Verdict, error)
	}
	for name, l := range map[string]limiter{"node": startNode(t, yearly()), "limiter": ringlimittest.New(yearly())} {
		for i := range 11 {
			req := limit.Request{Key: fmt.Sprint(i), IP: netip.MustParseAddr("192.0.2.1"), Claimed: true, Cost: 100, AsRuled: true}
			hold, v, err := l.Reserve(t.Context(), req)
			if err != nil || v.Allowed != (i < 10) {
				t.Errorf("%s, key %d: allowed is %v, %v", name, i, v.Allowed, err)
			}
			hold.Settle(100)
			if _, err := l.RefundCharged(t.Context(), req, v); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestWaitForASlotTakesNoTime(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.AtOnce("parallel", 1))))
		req, began, done := limit.Request{Key: "a"}, l.Now(), make(chan error, 1)
		hold, _, _ := l.Reserve(t.Context(), req)
		go func() { done <- l.Wait(t.Context(), req) }()
		if synctest.Wait(); len(done) > 0 {
			t.Fatal("Wait has returned while the slot is taken")
		}
		hold.Settle(0)
		if err := <-done; err != nil || l.Now() != began {
			t.Errorf("%v after %v", err, l.Now().Sub(began))
		}
	})
}

func TestAGuessThatNobodyCorrectsCostsAllOfItself(t *testing.T) {
	tokens := rules.Rule{Name: "tokens", Algorithm: limit.TokenBucket, Limit: 600, Window: time.Minute, Estimate: 300}
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", tokens)))
	l.Check(t.Context(), limit.Request{Key: "a", Cost: 590})
	hold, v, _ := l.Reserve(t.Context(), limit.Request{Key: "a"})
	hold.Settle(limit.AsHeld)
	if next, _ := l.Check(t.Context(), limit.Request{Key: "a"}); v.Held != 10 || next.RetryAfter < 29*time.Second {
		t.Errorf("%d were held, and then the wait is %v", v.Held, next.RetryAfter)
	}
}
