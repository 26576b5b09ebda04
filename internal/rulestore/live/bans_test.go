package live

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

const bannedIP = "192.0.2.1"

func changeBlocks(t *testing.T, s *Store, c rules.BlockChange) lists.BlockCounts {
	t.Helper()
	counts, err := s.ChangeBlocks(c, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return counts
}

// An address has the bans of all its sources, and each source changes only its own.
func TestLawEachBanBelongsToItsSource(t *testing.T) {
	longtest.Checks(t, 30)
	rapid.Check(t, func(rt *rapid.T) {
		a, b := NewStore("a"), NewStore("b")
		a.Initialize(blocking(t, rules.ListEntry{Client: "other"}), Birth{})
		name := blockOf(bannedIP)
		want := map[string]time.Time{} // by source, and for a list by name
		anyEnd := func(rt *rapid.T) time.Time {
			return rapid.SampledFrom([]time.Time{{}, endingIn("", 1).Until, endingIn("", 2).Until}).Draw(rt, "until")
		}
		listNames := rapid.SampledFrom([]string{"drop", "feed"})
		change := func(rt *rapid.T, c rules.BlockChange) {
			batch, err := b.newBlockBatch(c, time.Now())
			if err != nil {
				rt.Fatal(err)
			}
			if rapid.Bool().Draw(rt, "large store") && !b.needsRecord(name, b.sourcesOf(name)) && len(want) == 0 {
				delete(batch.changes, commandRecord(name))
			}
			if err := b.write(batch.changes); err != nil {
				rt.Fatal(err)
			}
		}
		applyFile := func(entries ...rules.ListEntry) {
			c := newConfigured(blocking(t, append(entries, rules.ListEntry{Client: "other"})...))
			a.setOwnFile(c.set)
			a.applyConfigured(c, nil)
		}
		rt.Repeat(map[string]func(*rapid.T){
			"block": func(rt *rapid.T) {
				reason := rapid.SampledFrom([]string{"", "abuse", "drop"}).Draw(rt, "reason")
				want["manual"] = anyEnd(rt)
				putBlock(t, a, rules.ListEntry{IP: bannedIP, Until: want["manual"], Reason: reason})
			},
			"unblock": func(rt *rapid.T) {
				_, isManual := want["manual"]
				if _, inFile := want["rule_file"]; inFile && !isManual {
					rt.Skip("see TestLawListSourcesAreIndependent")
				}
				if _, _, err := b.Delete(name, Precondition{}); errors.Is(err, ErrNotFound) == isManual {
					rt.Fatalf("the error is %v", err)
				}
				delete(want, "manual")
			},
			"a list has it": func(rt *rapid.T) {
				c := rules.BlockChange{Add: []string{bannedIP}, Reason: listNames.Draw(rt, "list"), Until: anyEnd(rt), Replace: true}
				change(rt, c)
				want[c.Reason] = c.Until
			},
			"a list drops it": func(rt *rapid.T) {
				c := rules.BlockChange{Add: []string{"192.0.2.2"}, Reason: listNames.Draw(rt, "list"), Replace: true}
				change(rt, c)
				delete(want, c.Reason)
			},
			"the file has it": func(rt *rapid.T) {
				want["rule_file"] = anyEnd(rt)
				applyFile(rules.ListEntry{IP: bannedIP, Until: want["rule_file"]})
			},
			"the file drops it": func(*rapid.T) {
				delete(want, "rule_file")
				applyFile()
			},
			"a week passes": func(*rapid.T) { a.forgetTombstones(time.Now().Add(longAfter)) },
			"": func(rt *rapid.T) {
				settle(t, a, b)
				got := map[string]time.Time{}
				for _, ban := range a.bans(name, time.Now()) {
					source := string(ban.Source)
					if ban.Source == lists.ListBan {
						source = ban.Reason
					}
					got[source] = ban.Until
				}
				active, isBlocked := b.Rules().Lists().Entry(name)
				endsLater := func(end time.Time) bool { return rules.ListEntry{Until: end}.Outlasts(active) }
				ends := slices.Collect(maps.Values(want))
				isLongest := slices.ContainsFunc(ends, active.Until.Equal) && !slices.ContainsFunc(ends, endsLater)
				if !maps.EqualFunc(got, want, time.Time.Equal) || isBlocked != (len(want) > 0) || isBlocked && !isLongest {
					rt.Fatalf("the bans are %v and the entry is %+v, want %v\n%s", got, active, want, encode(allEntries(a)))
				}
			},
		})
	})
}

// Version 0.4.0 and backups have only the reason of a ban.
func TestAListAdoptsTheBansWithItsName(t *testing.T) {
	s := NewStore("a")
	name, body := rules.ListEntry{IP: bannedIP, Reason: "drop"}.Entity(rules.BlockedEntity)
	mergeAll(t, s, []Entry{{Name: name, Version: Version{Count: 1, Node: "old"}, Body: body}})
	changeBlocks(t, s, rules.BlockChange{Add: []string{bannedIP}, Reason: "feed"})
	counts := changeBlocks(t, s, rules.BlockChange{Add: []string{"192.0.2.2"}, Reason: "drop", Replace: true})
	if counts != (lists.BlockCounts{Added: 1, StillBlocked: 1}) {
		t.Errorf("the counts are %+v", counts)
	}
	changeBlocks(t, s, rules.BlockChange{Reason: "feed", Replace: true})
	wantBlocks(t, s, `{"ip":"192.0.2.2","reason":"drop"}`)
}

func TestARemovalWithoutAReasonDoesNotGuess(t *testing.T) {
	s := NewStore("a")
	removal := rules.BlockChange{Remove: []string{bannedIP}}
	for _, list := range []string{"", "drop", "feed"} {
		changeBlocks(t, s, rules.BlockChange{Add: []string{bannedIP}, Reason: list})
	}
	changeBlocks(t, s, removal) // the ban without a reason
	if _, err := s.ChangeBlocks(removal, time.Now()); err == nil {
		t.Error("one of two lists has lost its ban")
	}
	changeBlocks(t, s, rules.BlockChange{Remove: []string{bannedIP}, Reason: "drop"})
	wantBlocks(t, s, `{"ip":"192.0.2.1","reason":"feed"}`)
	changeBlocks(t, s, removal)
	wantBlocks(t, s, "")
}

func TestAFullStoreTakesBans(t *testing.T) {
	s := NewStore("a")
	for i := range 10 {
		put(t, s, tier(fmt.Sprint("t", i)), limits(1))
	}
	for _, full := range []room{{2 * s.entries.Len(), MaxBytes}, {MaxEntries, 2 * s.entries.Bytes()}} {
		s.room = full
		if _, _, err := s.Put(tier("more"), limits(1), Precondition{}); !errors.Is(err, ErrFull) {
			t.Fatalf("the store is not full: %v", err)
		}
		remove(t, s, putBlock(t, s, rules.ListEntry{Client: "mallory"}))
		changeBlocks(t, s, rules.BlockChange{Add: []string{bannedIP}, Reason: "drop"})
		changeBlocks(t, s, rules.BlockChange{Reason: "drop", Replace: true})
	}
}

func TestThereIsRoomForAllStatedLimits(t *testing.T) {
	const (
		fromFile   = 2 * (rules.MaxClients + rules.MaxAccounts + rules.MaxTiers + rules.MaxDomains + 2*rules.MaxListEntries)
		tombstones = 2*2*(rules.MaxClients+rules.MaxAccounts) + 2*keptTombstones // of two complete rotations
	)
	s := NewStore("a")
	if got := s.room.half().entries; got < fromFile+tombstones {
		t.Errorf("there is room for %d entries, but %d are needed", got, fromFile+tombstones)
	}
}

func TestFindingAReasonDecodesNoOtherBan(t *testing.T) {
	allocations := func(others int) float64 {
		s := NewStore("a")
		var ips []string
		for i := range others {
			ips = append(ips, fmt.Sprintf("192.0.2.%d", i))
		}
		slices.Sort(ips)
		changeBlocks(t, s, rules.BlockChange{Add: ips, Reason: "drop"})
		changeBlocks(t, s, rules.BlockChange{Add: []string{"198.51.100.1"}, Reason: "fraud"})
		return testing.AllocsPerRun(5, func() { s.BlockedFor("fraud") })
	}
	if few, many := allocations(10), allocations(200); many > few+20 {
		t.Errorf("a search takes %v allocations among few bans, and %v among many", few, many)
	}
}
