package live

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

// leveledPeers is a cluster of two nodes, of which the other has the given level.
type leveledPeers struct {
	Peers
	level uint8
}

func (leveledPeers) Self() membership.Member { return membership.Member{ID: "a", Level: level.Current} }

func (p leveledPeers) Others() []membership.Member {
	return []membership.Member{{ID: "b", Level: p.level}}
}

var blockEnd = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func putBlock(t *testing.T, s *Store, e rules.ListEntry) rules.EntityName {
	t.Helper()
	name, body := e.Entity(rules.BlockedEntity)
	if _, _, err := s.Put(name, body, Precondition{}); err != nil {
		t.Fatal(err)
	}
	return name
}

func mergeAll(t *testing.T, into *Store, entries []Entry) {
	t.Helper()
	if _, warnings, err := into.Merge(entries); err != nil || len(warnings) > 0 {
		t.Fatal(warnings, err)
	}
}

func exchangeAll(t *testing.T, a, b *Store) {
	t.Helper()
	ofA, _ := a.Newer(nil)
	ofB, _ := b.Newer(nil)
	mergeAll(t, a, ofB)
	mergeAll(t, b, ofA)
}

func wantBlocks(t *testing.T, s *Store, want string) {
	t.Helper()
	if got := string(s.Rules().Lists().JSON(rules.BlockedEntity)); got != `{"blocked":[`+want+`]}` {
		t.Errorf("node %s has %s, want %s", s.node, got, want)
	}
}

func TestConcurrentBlocksBothHold(t *testing.T) {
	a, b := NewStore("a"), NewStore("b")
	putBlock(t, a, rules.ListEntry{IP: "192.0.2.1"})
	putBlock(t, b, rules.ListEntry{IP: "192.0.2.2"})
	exchangeAll(t, a, b)
	for _, s := range []*Store{a, b} {
		wantBlocks(t, s, `{"ip":"192.0.2.1"},{"ip":"192.0.2.2"}`)
	}
}

func TestLiveBlocksSurviveTheRuleFile(t *testing.T) {
	short := rules.ListEntry{Client: "both", Until: blockEnd}
	first := blocking(t, short, rules.ListEntry{Client: "dropped"})
	second := blocking(t, short)
	s := NewStore("a")
	if _, err := s.Initialize(first, Birth{}); err != nil {
		t.Fatal(err)
	}
	putBlock(t, s, rules.ListEntry{Client: "live"})
	putBlock(t, s, rules.ListEntry{Client: "both"})
	if _, err := s.applyConfigured(newConfigured(second), nil); err != nil {
		t.Fatal(err)
	}
	wantBlocks(t, s, `{"client":"both"},{"client":"live"}`)
}

func TestExpiredBlocksAreDeleted(t *testing.T) {
	a, b := NewStore("a"), NewStore("b")
	if _, err := a.Initialize(blocking(t, rules.ListEntry{Client: "file", Until: blockEnd}), Birth{}); err != nil {
		t.Fatal(err)
	}
	putBlock(t, a, rules.ListEntry{Client: "over", Until: blockEnd})
	putBlock(t, a, rules.ListEntry{Client: "again", Until: blockEnd})
	exchangeAll(t, a, b)
	if early := b.expired(blockEnd.Add(-time.Second)); len(early) > 0 {
		t.Errorf("deleted too early: %v", early)
	}

	putBlock(t, a, rules.ListEntry{Client: "again"})
	for range 3 { // node b is ahead in its count, and has not heard of the new block
		putBlock(t, b, rules.ListEntry{Client: "over", Until: blockEnd})
	}
	mergeAll(t, b, b.expired(blockEnd))
	exchangeAll(t, a, b)
	for _, s := range []*Store{a, b} {
		wantBlocks(t, s, `{"client":"again"},{"client":"file","until":"2030-01-01T00:00:00Z"}`)
	}
}

// blocking returns the Set of a rule file that blocks the entries.
func blocking(t *testing.T, entries ...rules.ListEntry) *rules.Set {
	t.Helper()
	file, err := json.Marshal(map[string]any{"tiers": map[string][]any{rules.DefaultTier: {}}, "blocked": entries})
	if err != nil {
		t.Fatal(err)
	}
	set, err := rules.Parse("rules.json", file)
	if err != nil {
		t.Fatal(err)
	}
	return set
}
