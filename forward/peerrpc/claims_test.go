package peerrpc

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// wakeUps is an owner.Waker with room for all wake-ups of a test.
type wakeUps chan uint64

func (w wakeUps) Wake(waiter uint64) { w <- waiter }

func TestLawClaimsRoundTrip(t *testing.T) {
	duration := rapid.Map(rapid.Int64Range(0, int64(limit.MaxWindow)), func(ns int64) time.Duration { return time.Duration(ns) })
	rapid.Check(t, func(t *rapid.T) {
		want := owner.Claim{
			Waiter: rapid.Uint64().Draw(t, "waiter"), Rank: rapid.Int64().Draw(t, "rank"),
			Age: duration.Draw(t, "age"), ReadyIn: duration.Draw(t, "ready in"), Lasts: duration.Draw(t, "lasts"),
		}
		b := appendClaim(nil, &want)
		got, rest, err := cutClaim(b, nil)
		if err != nil || *got != want || len(rest) > 0 || len(b) > maxClaimBytes {
			t.Fatalf("%d bytes give %+v, %v", len(b), got, err)
		}
		for n := range b {
			if _, _, err := cutClaim(b[:n], nil); err == nil {
				t.Fatalf("%d of %d bytes are accepted", n, len(b))
			}
		}
	})
}

func TestAnOwnerGetsClaimsAndWakes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		n := newNetwork()
		serve(t, serverConfig("owner", holding(testPartitions)), n.listen(ownerMember.Peer))
		woken := make(wakeUps, 2)
		cfg := poolConfig(n.dial)
		cfg.Waker = woken
		pool := NewPool(cfg)
		defer pool.Close()
		peer := pool.peer(ownerMember)
		ask := func(mode algorithm.Mode, claim *owner.Claim) limit.Verdict {
			c := callOf(tokens(t, 1), "model", 1)
			c.Mode = mode
			c.Claim = claim
			v, err := check(t.Context(), peer, c, within(time.Second))
			if err != nil {
				t.Fatal(err)
			}
			return v
		}

		ask(algorithm.Take, nil)
		ask(algorithm.Peek, &owner.Claim{Waiter: math.MaxUint64, Rank: -1, Lasts: owner.ClaimLife})
		v := ask(algorithm.Peek, &owner.Claim{Waiter: 2, Lasts: owner.ClaimLife})
		standing := owner.CutStanding(&v)
		ask(algorithm.Refund, nil)
		synctest.Wait()

		if standing != (owner.Standing{Wait: 2 * time.Minute, Claims: 2}) {
			t.Errorf("the second waiter gets %+v", standing)
		}
		if len(woken) != 1 || <-woken != math.MaxUint64 {
			t.Error("the refund does not wake just the first waiter")
		}
	})
}

func TestAWakeUpAfterTheStreamHasEndedIsDropped(t *testing.T) {
	late := newLateAnswers()
	late.end()
	late.Wake(1)
	if woken := late.takeWoken(); len(woken) > 0 {
		t.Errorf("%v are kept", woken)
	}
}

func TestATruncatedWakeUpIsRefused(t *testing.T) {
	woken := make(wakeUps, 1)
	if err := readWakeUps(make([]byte, waiterBytes+1), woken); err == nil || len(woken) > 0 {
		t.Errorf("the error is %v, and %d waiters are woken", err, len(woken))
	}
}
