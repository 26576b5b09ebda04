package live

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

const longAfter = keepTombstonesFor + 24*time.Hour

// expiredBlocks returns a store with n tombstones of expired blocks, and a later block that never ends.
func expiredBlocks(t *testing.T, node string, n int) *Store {
	t.Helper()
	s := NewStore(node)
	for i := range n {
		putBlock(t, s, rules.ListEntry{Client: fmt.Sprint("c", i), Until: blockEnd})
	}
	mergeAll(t, s, s.expired(blockEnd))
	putBlock(t, s, rules.ListEntry{Client: "forever"})
	return s
}

func TestExpiredBlocksMakeRoom(t *testing.T) {
	s := expiredBlocks(t, "a", 9)
	s.room.entries = 2 * s.entries.Len()
	s.forgetTombstones(blockEnd.Add(keepTombstonesFor))
	if _, _, err := s.Put(tier("new"), limits(1), Precondition{}); !errors.Is(err, ErrFull) {
		t.Fatalf("with recent tombstones, the error is %v", err)
	}
	s.forgetTombstones(blockEnd.Add(longAfter))
	put(t, s, tier("new"), limits(1))
	wantBlocks(t, s, `{"client":"forever"}`)
}

func TestNodesAgreeAfterForgettingExpiredBlocks(t *testing.T) {
	later := blockEnd.Add(longAfter)
	a, b, joined := expiredBlocks(t, "a", 3), NewStore("b"), NewStore("c")
	exchangeAll(t, a, b)
	a.forgetTombstones(later)
	if !a.Includes(b.Summary().Digest) {
		t.Error("node a would ask node b for the tombstones")
	}
	copyAll(t, joined, a)
	exchangeAll(t, a, b) // the tombstones come back
	for _, s := range []*Store{a, b} {
		s.forgetTombstones(later)
		if s.Summary() != joined.Summary() || s.entries.Bytes() != joined.entries.Bytes() || s.entries.Len() != 3 { // a block, its record and a batch
			t.Errorf("node %s has %+v and %d entries, but a new node has %+v", s.node, s.Summary(), s.entries.Len(), joined.Summary())
		}
	}
}

func TestTheHighestCountIsNotForgotten(t *testing.T) {
	s, restarted := NewStore("a"), NewStore("a")
	putBlock(t, s, rules.ListEntry{Client: "c", Until: blockEnd})
	mergeAll(t, s, s.expired(blockEnd))
	s.forgetTombstones(blockEnd.Add(longAfter))
	exchangeAll(t, s, restarted)
	if s.Summary() != restarted.Summary() {
		t.Errorf("a restart changes %+v to %+v", s.Summary(), restarted.Summary())
	}
}

func TestDeletedBlocksAreForgotten(t *testing.T) {
	s := NewStore("a")
	s.keepHistory(time.Now)
	exemption, body := rules.ListEntry{Client: "c"}.Entity(rules.ExemptEntity)
	put(t, s, exemption, body)
	remove(t, s, exemption)
	for i := range 5 {
		remove(t, s, putBlock(t, s, rules.ListEntry{Client: fmt.Sprint("c", i)}))
	}
	if changes := s.History(); changes[len(changes)-1].Node != "a" {
		t.Errorf("the history ends with %+v", changes[len(changes)-1])
	}
	putBlock(t, s, rules.ListEntry{Client: "forever"})
	s.forgetTombstones(time.Now().Add(keepTombstonesFor - 24*time.Hour))
	if s.entries.Len() != 14 {
		t.Errorf("after six days, %d of 14 entries are left", s.entries.Len())
	}
	s.forgetTombstones(time.Now().Add(longAfter))
	if _, kept := s.entries.Find(exemption); !kept || s.entries.Len() != 4 {
		t.Errorf("want a block, its record, a batch of fingerprints and the tombstone of the exemption, got %v", s.Digest())
	}
}

// A rule file may hold a list from a feed, with other addresses every day.
func TestBlocksThatLeaveTheFileMakeRoom(t *testing.T) {
	s := NewStore("a")
	s.room.entries = 2 * 60 // with a batch of fingerprints for each round
	if _, err := s.Initialize(file(t, map[string]int{"default": 1}), Birth{}); err != nil {
		t.Fatal(err)
	}
	for round := range 10 {
		var feed []rules.ListEntry
		for i := range 10 {
			feed = append(feed, rules.ListEntry{IP: fmt.Sprintf("10.0.%d.%d", round, i)})
		}
		c := newConfigured(blocking(t, feed...))
		if _, err := s.applyConfigured(c, nil); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		s.forgetTombstones(time.Now().Add(longAfter))
		if all, _, _ := s.applied(c); !all || strings.Count(shown(s.Rules()), "blocked/") != len(feed) {
			t.Fatalf("round %d: applied is %v, and the rules are\n%s", round, all, shown(s.Rules()))
		}
	}
}

func TestNodesAgreeAfterALongAbsence(t *testing.T) {
	a, away := NewStore("a"), NewStore("b")
	name := putBlock(t, a, rules.ListEntry{Client: "old"})
	copyAll(t, away, a)
	remove(t, a, name)
	putBlock(t, a, rules.ListEntry{Client: "new"})
	a.forgetTombstones(time.Now().Add(longAfter))
	if a.Includes(away.Summary().Digest) {
		t.Error("node a would not ask node b, which has a block that node a lacks")
	}
	copyAll(t, away, a)
	copyAll(t, a, away)
	wantBlocks(t, a, `{"client":"new"}`)
	if a.Summary() != away.Summary() {
		t.Errorf("node a has %+v, but node b has %+v", a.Summary(), away.Summary())
	}
}
