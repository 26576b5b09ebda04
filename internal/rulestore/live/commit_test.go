package live

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

// slowPeer is a member whose rules never arrive.
type slowPeer struct{ onePeer }

func (slowPeer) Rules(ctx context.Context, _ membership.Member, _ *Store) ([]Entry, uint64, error) {
	<-ctx.Done()
	return nil, 0, ctx.Err()
}

func besideSlowPeer(t *testing.T) *Rules {
	return besidePeers(t, slowPeer{onePeer{level: level.Current}}, time.Now())
}

func TestAnAbandonedWriteIsNotMade(t *testing.T) {
	for _, queued := range []bool{false, true} {
		for _, after := range []time.Duration{0, readTimeout / 2, readTimeout + noticeDelay/2} {
			bubble.Test(t, func(t *testing.T) {
				r := besideSlowPeer(t)
				if queued {
					r.commits.lock(nil)
				}
				ctx, cancel := context.WithTimeout(t.Context(), after)
				defer cancel()
				if _, err := r.Commit(ctx.Done(), func() error { return nil }); !errors.Is(err, ErrAbandoned) {
					t.Errorf("abandoned after %v, queued: %t: %v", after, queued, err)
				}
			})
		}
	}
}

func TestASlowFetchDoesNotShortenTheWaitForStoring(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := besideSlowPeer(t)
		r.cfg.Push = func(ctx context.Context, _ membership.Member) error {
			time.Sleep(storeTimeout / 2)
			return ctx.Err()
		}
		if _, c := commitPut(t, r); c.Unconfirmed {
			t.Errorf("%+v", c)
		}
	})
}

func TestALargeWriteWaitsLongerForTheMembers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := besideSlowPeer(t)
		r.cfg.Push = func(ctx context.Context, _ membership.Member) error {
			time.Sleep(storeTimeout + timePerThousand/2)
			return ctx.Err()
		}
		var change rules.BlockChange
		for i := range 1000 {
			change.Add = append(change.Add, fmt.Sprintf("10.0.%d.%d", i/256, i%256))
		}
		c, err := r.Commit(nil, func() error {
			_, err := r.ChangeBlocks(change, time.Now())
			return err
		})
		if c.Unconfirmed || err != nil {
			t.Errorf("%+v, %v", c, err)
		}
	})
}

func TestAWriteThatChangesNothingIsConfirmedToo(t *testing.T) {
	r := besideOnePeer(t, onePeer{level.Current, NewStore("b")}, time.Now())
	r.cfg.Push = func(context.Context, membership.Member) error { return errors.New("down") }
	for _, result := range []error{nil, ErrNotFound} {
		if c, err := r.Commit(nil, func() error { return result }); !c.Unconfirmed || !errors.Is(err, result) {
			t.Errorf("after %v: %+v, %v", result, c, err)
		}
	}
	if c, _ := r.CommitIfChanged(func() error { return nil }); c.Unconfirmed {
		t.Error("CommitIfChanged has asked the members")
	}
}

// lostPeer is a member that has just been declared dead.
type lostPeer struct{ onePeer }

func (lostPeer) Others() []membership.Member { return nil }

func TestAWriteIsUnconfirmedAsSoonAsTheLastPeerIsLost(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := besideOnePeer(t, onePeer{level.Current, NewStore("b")}, time.Now())
		r.MembersChanged()
		r.cfg.Peers = lostPeer{}
		if _, c := commitPut(t, r); !c.Unconfirmed {
			t.Error("the write was confirmed before MembersChanged reported the loss")
		}
	})
}

func TestANodeIsMissedForALimitedTime(t *testing.T) {
	for state, limit := range map[membership.State]time.Duration{membership.Draining: missDrainedFor, membership.Serving: missLostFor} {
		now := time.Now()
		ro := newRoster("a", nil, now)
		ro.see([]membership.Member{{ID: "b", State: state}}, now)
		ro.see(nil, now)
		ro.see(nil, now.Add(time.Minute))
		if !ro.hasOthers(now.Add(limit-1)) || ro.hasOthers(now.Add(limit)) {
			t.Errorf("a node that was %v is not missed for exactly %v", state, limit)
		}
	}
}
