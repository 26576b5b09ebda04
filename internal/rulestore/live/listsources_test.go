package live

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// endingIn returns an entry for a client that ends some hours after blockEnd.
func endingIn(client string, hours int) rules.ListEntry {
	return rules.ListEntry{Client: client, Until: blockEnd.AddDate(100, 0, 0).Add(time.Duration(hours) * time.Hour)}
}

// listFile returns a rule file whose entries end after the given hours. It has no entry for 0 hours.
func listFile(kind rules.EntityKind, hours map[string]int, asTable bool) *configured {
	rows := []listtable.Row{{Name: "client=other"}}
	for client, n := range hours {
		if e := endingIn(client, n); n > 0 {
			rows = append(rows, listtable.Row{Name: e.Name(), Until: e.Until})
		}
	}
	set := new(rules.Set).WithListTable(kind, listtable.New(rows))
	if !asTable {
		set = withSeparateRows(set, kind)
	}
	return newConfigured(set)
}

// settle lets the stores exchange and repair their entries.
func settle(t *testing.T, a, b *Store) {
	t.Helper()
	for range 3 {
		exchangeAll(t, a, b)
		mergeAll(t, a, a.repairs(time.Now()))
		mergeAll(t, b, b.repairs(time.Now()))
	}
	if a.Summary() != b.Summary() || len(a.unchecked) > 0 {
		t.Fatal("the stores do not settle")
	}
}

// An entry lasts as long as the longer of its sources, whatever the order of changes and the form of the list.
func TestLawListSourcesAreIndependent(t *testing.T) {
	longtest.Checks(t, 20)
	rapid.Check(t, func(rt *rapid.T) {
		must := func(_ any, err error) {
			if err != nil {
				rt.Fatal(err)
			}
		}
		kind := rapid.SampledFrom(lists.Kinds).Draw(rt, "kind")
		name, _ := endingIn("c", 1).Entity(kind)
		var command, inFile, activeInFile int // hours
		c := listFile(kind, nil, rapid.Bool().Draw(rt, "table"))
		a, b := NewStore("a"), NewStore("b")
		must(a.Initialize(c.set, Birth{}))
		var away []Entry
		put := func(rt *rapid.T) {
			command = rapid.IntRange(1, 3).Draw(rt, "hours")
			_, body := endingIn("c", command).Entity(kind)
			_, is, err := b.Put(name, body, Precondition{})
			must(is, err)
		}
		edit := func(rt *rapid.T) {
			if hours := rapid.IntRange(0, 3).Draw(rt, "hours"); hours != inFile {
				inFile, activeInFile = hours, hours
			}
			was := c
			c = listFile(kind, map[string]int{"c": inFile}, rapid.Bool().Draw(rt, "table"))
			a.setOwnFile(c.set)
			must(a.applyConfigured(c, was))
			must(a.applyConfigured(c, nil))
		}
		rt.Repeat(map[string]func(*rapid.T){
			"put":          put,
			"edit":         edit,
			"both at once": func(rt *rapid.T) { put(rt); edit(rt) },
			"delete": func(rt *rapid.T) {
				read, _ := b.Get(name)
				if _, _, err := b.Delete(name, Precondition{IfMatch: read.ETag()}); errors.Is(err, ErrNotFound) != (command+activeInFile == 0) {
					rt.Fatal(err)
				}
				if command == 0 {
					activeInFile = 0
				}
				settle(t, a, b)
				if _, _, err := a.Delete(name, Precondition{}); !errors.Is(err, ErrNotFound) {
					rt.Fatalf("a retry returns %v", err)
				}
				command = 0
			},
			"SIGHUP": func(*rapid.T) {
				must(a.applyConfigured(c, c))
			},
			"a week passes": func(*rapid.T) {
				must(nil, a.forgetTombstones(time.Now().Add(longAfter)))
				must(nil, b.forgetTombstones(time.Now().Add(longAfter)))
			},
			"restart":        func(rt *rapid.T) { b = NewStore(rapid.SampledFrom([]string{"A", "b"}).Draw(rt, "node")) },
			"a node leaves":  func(*rapid.T) { away, _ = a.Newer(nil) },
			"a node returns": func(*rapid.T) { mergeAll(t, b, away) },
			"": func(rt *rapid.T) {
				settle(t, a, b)
				want := max(command, activeInFile)
				for _, s := range []*Store{a, b} {
					if got, ok := s.Rules().Lists().Entry(name); ok != (want > 0) || ok && got != endingIn("c", want) {
						entries, _ := s.Newer(nil)
						rt.Fatalf("node %s has %+v, want %d hours\n%s", s.node, got, want, encode(entries))
					}
				}
			},
		})
	})
}

// Scripts for version 0.3.0 lift the rule file's block with a plain deletion.
func TestDeletionLiftsABlockThatOnlyTheFileHas(t *testing.T) {
	for _, asTable := range []bool{false, true} {
		s := NewStore("a")
		s.Initialize(listFile(rules.BlockedEntity, nil, asTable).set, Birth{})
		name := putBlock(t, s, rules.ListEntry{Client: "c"})
		remove(t, s, name)
		c := listFile(rules.BlockedEntity, map[string]int{"c": 1}, asTable)
		s.applyConfigured(c, nil)
		remove(t, s, name)
		wantBlocks(t, s, `{"client":"other"}`)
		s.applyConfigured(c, c) // SIGHUP
		mergeAll(t, s, s.repairs(time.Now()))
		wantBlocks(t, s, `{"client":"other"}`)
	}
}

// Version 0.3.0 wrote no command records, and a data directory may still have its writes.
func TestBlockSurvivesTheRuleFileOfAnOlderVersion(t *testing.T) {
	s := NewStore("a")
	name := putBlock(t, s, rules.ListEntry{Client: "c"})
	_, short := endingIn("c", 1).Entity(rules.BlockedEntity)
	for _, write := range [][2][]byte{{short, textSum(short)}, {nil, nil}} {
		version := Version{Count: s.Summary().Version + 1, Node: "old"}
		mergeAll(t, s, []Entry{{Name: name, Version: version, Body: write[0]}, {Name: fileRecord(name), Version: version, Body: write[1]}})
		mergeAll(t, s, s.repairs(time.Now()))
		wantBlocks(t, s, `{"client":"c"}`)
	}
	mergeAll(t, s, []Entry{{Name: name, Version: Version{Count: s.Summary().Version + 1, Node: "old"}, Body: nil}}) // an unblock
	mergeAll(t, s, s.repairs(time.Now()))
	wantBlocks(t, s, "")
}

func TestReplacedListsLeaveNothingBehind(t *testing.T) {
	for _, asTable := range []bool{false, true} {
		s := NewStore("a")
		s.room.entries = 2 * 150 // too little for two lists as separate entries
		var first []Entry
		for round := range 20 {
			hours := map[string]int{}
			for i := range 50 {
				hours[fmt.Sprint(round, "-", i)] = 1
			}
			c := listFile(rules.BlockedEntity, hours, asTable)
			if round == 0 {
				s.Initialize(c.set, Birth{})
				first, _ = s.Newer(nil)
			}
			_, err := s.applyConfigured(c, nil)
			s.forgetTombstones(time.Now())
			mergeAll(t, s, first)
			s.forgetTombstones(time.Now())
			if err != nil || shown(s.Rules()) != shown(c.set) || asTable && s.entries.Len() != len(first) {
				t.Fatalf("table %t, round %d: %d entries, %v", asTable, round, s.entries.Len(), err)
			}
		}
	}
}

func TestManyTombstonesBecomeFingerprintsThatExpire(t *testing.T) {
	s := NewStore("a")
	now := time.Now()
	var deleted []Entry
	for i := range maxTombstones {
		name := rules.EntityName{Kind: rules.BlockedEntity, Name: fmt.Sprint("client=", i)}
		deleted = append(deleted, withDeletionDate(Entry{Name: name, Version: Version{Count: 2, Node: "a"}, Body: nil}, now))
	}
	s.install(deleted, s.Rules())
	s.forgetTombstones(now)
	if s.entries.Len() != 1 || len(s.fingerprints.sorted) != maxTombstones {
		t.Errorf("there are %d entries and %d fingerprints", s.entries.Len(), len(s.fingerprints.sorted))
	}
	mergeAll(t, s, s.expired(now.Add(keepFingerprintsFor+longAfter)))
	if len(s.fingerprints.sorted) > 0 {
		t.Error("the fingerprints have not expired")
	}
}

func TestStaleFileKeepsNewerRows(t *testing.T) {
	with := func(client string) *configured { return listFile(rules.BlockedEntity, map[string]int{client: 1}, true) }
	s := NewStore("a")
	s.Initialize(with("newer").set, Birth{})
	edited := with("edited")
	s.applyConfigured(edited, with("stale"))
	if want := listFile(rules.BlockedEntity, map[string]int{"newer": 1, "edited": 1}, true); shown(s.Rules()) != shown(want.set) {
		t.Errorf("the rules are\n%s", shown(s.Rules()))
	}
}

func TestForgottenFileEntryDoesNotEndACommand(t *testing.T) {
	a, b := NewStore("a"), NewStore("b")
	putBlock(t, a, rules.ListEntry{Client: "c"})
	b.Initialize(new(rules.Set), Birth{})
	for _, hours := range []int{1, 0} {
		b.applyConfigured(listFile(rules.BlockedEntity, map[string]int{"c": hours}, false), nil)
	}
	b.forgetTombstones(time.Now().Add(longAfter))
	settle(t, a, b)
	wantBlocks(t, b, `{"client":"c"},{"client":"other"}`)
}
