package live

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

// onePeer is a cluster with one other member.
type onePeer struct {
	level uint8
	store *Store
}

func (p onePeer) Self() membership.Member { return membership.Member{ID: "a"} }

func (p onePeer) Others() []membership.Member { return []membership.Member{{ID: "b", Level: p.level}} }

func (p onePeer) Rules(_ context.Context, _ membership.Member, have *Store) ([]Entry, uint64, error) {
	entries, digest := p.store.Newer(have.Digest())
	return entries, digest, nil
}

func besideOnePeer(t *testing.T, peer onePeer, now time.Time) *Rules {
	r := besidePeers(t, peer, now)
	copyAll(t, peer.store, r.store)
	return r
}

func besidePeers(t *testing.T, peers Peers, now time.Time) *Rules {
	r := New(Config{
		Node: "a", Initial: file(t, map[string]int{"x": 1}), Empty: new(rules.Set), Peers: peers,
		Birth:  func() Birth { return Birth{} },
		Push:   func(context.Context, membership.Member) error { return nil },
		Now:    func() time.Time { return now },
		Logger: slog.New(slog.DiscardHandler),
	})
	r.initialize()
	return r
}

func commitPut(t *testing.T, r *Rules) (written Entry, c Confirmation) {
	c, err := r.Commit(nil, func() (err error) {
		_, written, err = r.Put(tier("x"), limits(2), Precondition{})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return written, c
}

func TestTheClockCountsOnlyWhileANodeIsMissing(t *testing.T) {
	now := time.Unix(clockEpoch, 0).Add(1000 * tick)
	var many []membership.NodeID
	for i := range 2 * maxNodeRecords {
		many = append(many, membership.NodeID(fmt.Sprint("pod-", i)))
	}
	for name, c := range map[string]struct {
		recorded []membership.NodeID // by the peer
		want     uint64
	}{
		"all answer":                      {[]membership.NodeID{"a", "b"}, 1},
		"only the peer has met the third": {[]membership.NodeID{"a", "b", "c"}, 1000},
		"too many to record":              {many, 1000},
	} {
		peer := onePeer{level.Current, NewStore("b")}
		r := besideOnePeer(t, peer, now)
		(&Rules{store: peer.store}).recordNodes(c.recorded)
		if e, _ := commitPut(t, r); e.Version.Count != c.want {
			t.Errorf("%s: count %d, want %d", name, e.Version.Count, c.want)
		}
		if n := len(r.store.recordedNodes()); n != min(len(c.recorded), maxNodeRecords) {
			t.Errorf("%s: %d records", name, n)
		}
	}
}

func TestMembersAcceptTheCountOfAnyClock(t *testing.T) {
	for _, year := range []int{1970, 2027, 2040, 9999} {
		bubble.Test(t, func(t *testing.T) {
			peer := onePeer{level.Current, NewStore("b")}
			r := besideOnePeer(t, peer, time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC))
			r.recordNodes([]membership.NodeID{"c"})
			e, _ := commitPut(t, r)
			copyAll(t, peer.store, r.store)
			if e.Version.Count < blindStep {
				t.Errorf("in %d: count %d", year, e.Version.Count)
			}
		})
	}
}
