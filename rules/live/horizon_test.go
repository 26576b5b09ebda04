package live

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/longtest"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules"
)

const proKey = `{"tier":"pro"}`

// keyFile returns a rule file with one key that never changes, and five that are new in each rotation.
func keyFile(t *testing.T, rotation int) *configured {
	t.Helper()
	text := "tiers: {pro: [{name: all, algorithm: fixed_window, limit: 1, window: 60s}]}\nclients:\n  lasting: {tier: pro}\n"
	for i := range 5 {
		text += fmt.Sprintf("  key_%d_%d: {tier: pro}\n", rotation, i)
	}
	return newConfigured(parsed(t, text))
}

func noneMissing([]membership.Member) bool { return true }
func someMissing([]membership.Member) bool { return false }

// forgetful returns a store that keeps few tombstones, even while a node is missing.
func forgetful(node string) *Store {
	s := NewStore(node)
	s.deleted = deletedCustomers{keep: 2}
	return s
}

// rotate applies the rule files from one rotation to another.
func rotate(t *testing.T, s *Store, from, to int) {
	t.Helper()
	for rotation := from; rotation <= to; rotation++ {
		_, err := s.applyConfigured(keyFile(t, rotation), nil)
		if err = errors.Join(err, s.forgetCustomers(someMissing)); err != nil {
			t.Fatalf("rotation %d: %v", rotation, err)
		}
	}
}

// twoNodes returns a cluster that has begun with the first rule file.
func twoNodes(t *testing.T) (a, b *Store) {
	t.Helper()
	a, b = forgetful("a"), forgetful("b")
	a.Initialize(keyFile(t, 0).set, Birth{})
	copyAll(t, b, a)
	return a, b
}

func converge(t *testing.T, stores ...*Store) {
	t.Helper()
	for range 4 {
		for _, to := range stores {
			for _, from := range stores {
				copyAll(t, to, from)
			}
			to.forgetCustomers(noneMissing)
		}
	}
	for _, s := range stores {
		if s.Summary() != stores[0].Summary() {
			t.Fatalf("the stores do not converge:\n%s\n%s", encode(allEntries(s)), encode(allEntries(stores[0])))
		}
	}
}

func wantRules(t *testing.T, s *Store, file *configured, moreKeys ...string) {
	t.Helper()
	want := file.set
	for _, key := range moreKeys {
		want, _ = want.With(map[rules.EntityName][]byte{client(key): []byte(proKey)})
	}
	if changes := rules.Diff(want, s.Rules()); len(changes) > 0 {
		t.Errorf("node %s differs: %v", s.node, changes)
	}
}

func TestRotatedKeysLeaveNothingBehind(t *testing.T) {
	dir := t.TempDir()
	s, _ := keptIn(t, dir)
	s.deleted = deletedCustomers{keep: 2}
	s.Initialize(keyFile(t, 0).set, Birth{})
	rotate(t, s, 1, 2)
	entries := s.entries.Len()
	rotate(t, s, 3, 12)
	restarted, _ := keptIn(t, dir)
	if s.entries.Len() != entries || restarted.Summary() != s.Summary() {
		t.Errorf("%d entries have become %d, and %d after a restart", entries, s.entries.Len(), restarted.entries.Len())
	}
	wantRules(t, restarted, keyFile(t, 12))
}

func TestANodeThatWasAwayBringsOnlyNewCustomers(t *testing.T) {
	a, away := twoNodes(t)
	put(t, away, client("deleted"), []byte(proKey))
	copyAll(t, a, away)
	put(t, away, client("unseen"), []byte(proKey))
	remove(t, a, client("deleted"))
	rotate(t, a, 1, 10)

	copyAll(t, a, away)
	wantRules(t, a, keyFile(t, 10), "unseen")
	converge(t, a, away)
	wantRules(t, away, keyFile(t, 10), "unseen")
}

func TestAHorizonSparesWritesThatItHasNotSeen(t *testing.T) {
	for name, write := range map[string]func(t *testing.T, a, away *Store){
		"from the rule file": func(t *testing.T, _, away *Store) {
			file, _ := keyFile(t, 0).set.With(map[rules.EntityName][]byte{client("unseen"): []byte(proKey)})
			if _, err := away.applyConfigured(newConfigured(file), keyFile(t, 0)); err != nil {
				t.Fatal(err)
			}
		},
		"without a writer record": func(t *testing.T, _, away *Store) {
			mergeAll(t, away, []Entry{{Name: client("unseen"), Version: Version{Count: 1, Node: away.node}, Body: []byte(proKey)}})
		},
		"lost in a broken transfer": func(t *testing.T, a, away *Store) {
			put(t, away, client("unseen"), []byte(proKey))
			part := slices.DeleteFunc(allEntries(away), func(e Entry) bool { return e.Name == client("unseen") })
			if _, err := newPuller(a, brokenPeers{gives: part}, nil, slog.Default()).fetch(t.Context(), membership.Member{}); err == nil {
				t.Fatal("the transfer has succeeded")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			a, away := twoNodes(t)
			write(t, a, away)
			rotate(t, a, 1, 5)
			if len(a.horizons.byNode) == 0 {
				t.Fatal("there is no horizon")
			}
			converge(t, away, a)
			wantRules(t, a, keyFile(t, 5), "unseen")
		})
	}
}

// brokenPeers break off each transfer after the same entries.
type brokenPeers struct {
	Peers
	gives []Entry
}

func (p brokenPeers) Rules(context.Context, membership.Member, *Store) ([]Entry, uint64, error) {
	return p.gives, 0, errors.New("connection reset")
}

func TestTombstonesWaitForAMissingNode(t *testing.T) {
	a, _ := twoNodes(t)
	a.deleted.keepForMissing = 50
	rotate(t, a, 1, 4)
	if a.deleted.count != 40 {
		t.Errorf("while there is room, %d of 40 tombstones are left", a.deleted.count)
	}
	rotate(t, a, 5, 5)
	if a.deleted.count != 10 {
		t.Errorf("without room, %d tombstones are left, want 10", a.deleted.count)
	}
	rotate(t, a, 6, 6)
	a.forgetCustomers(noneMissing)
	if a.deleted.count != 10 {
		t.Errorf("once the node is back, %d tombstones are left, want 10", a.deleted.count)
	}
}

// Nobody knows whether such writes are complete until all nodes are there.
func TestWritesWithoutAWriterRecordAreForgottenLater(t *testing.T) {
	a, _ := twoNodes(t)
	var written []Entry
	for i := range uint64(6) {
		e := Entry{Name: client(fmt.Sprint("old_", i)), Version: Version{Count: 2*i + 1, Node: "older"}, Body: []byte(proKey)}
		written = append(written, e)
		mergeAll(t, a, []Entry{{Name: e.Name, Version: Version{Count: 2*i + 2, Node: "older"}, Body: nil}})
	}
	a.forgetCustomers(someMissing)
	if len(a.horizons.byNode) > 0 {
		t.Error("a horizon was made that replaces nothing")
	}
	a.forgetCustomers(noneMissing)
	mergeAll(t, a, written)
	if a.deleted.count != 2 {
		t.Errorf("%d tombstones are left, want 2", a.deleted.count)
	}
	wantRules(t, a, keyFile(t, 0))
}

func TestBothSidesOfAPartitionForget(t *testing.T) {
	a, b := twoNodes(t)
	put(t, a, client("ended_by_a"), []byte(proKey))
	put(t, a, client("ended_by_b"), []byte(proKey))
	copyAll(t, b, a)
	for _, s := range []*Store{a, b} {
		remove(t, s, client("ended_by_"+s.node))
		put(t, s, client("made_by_"+s.node), []byte(proKey))
		rotate(t, s, 1, 5)
	}
	converge(t, a, b)
	rotate(t, b, 6, 7)
	converge(t, a, b)
	wantRules(t, a, keyFile(t, 7), "made_by_a", "made_by_b")
	if len(a.horizons.byNode) != 1 {
		t.Errorf("%d horizons are left", len(a.horizons.byNode))
	}
}

func TestAHorizonSparesAnotherCluster(t *testing.T) {
	a, _ := twoNodes(t)
	rotate(t, a, 1, 5)
	other := forgetful("other")
	other.Initialize(parsed(t, "tiers: {pro: []}\nclients: {theirs: {tier: pro}}"), Birth{})
	converge(t, other, a)
	if _, exists := a.Get(client("theirs")); !exists || !a.horizons.allValid() {
		t.Errorf("the entries are\n%s", encode(allEntries(a)))
	}
}

// The customers are those of the latest writes, however often the stores forget and old copies of them return.
func TestLawForgettingChangesNoCustomer(t *testing.T) {
	longtest.Checks(t, 20)
	rapid.Check(t, func(rt *rapid.T) {
		a, b := twoNodes(t)
		stores := []*Store{a, b}
		anyStore := func(rt *rapid.T) *Store { return stores[rapid.IntRange(0, 1).Draw(rt, "node")] }
		writer := func(rt *rapid.T) *Store { // as Commit does, it first fetches the other's rules
			s := anyStore(rt)
			copyAll(t, s, a)
			copyAll(t, s, b)
			return s
		}
		exists := map[string]bool{}
		rotation := 0
		copies := [][]Entry{allEntries(a)}
		rt.Repeat(map[string]func(*rapid.T){
			"put or delete": func(rt *rapid.T) {
				key := rapid.SampledFrom([]string{"x", "y", "z"}).Draw(rt, "key")
				if exists[key] {
					remove(t, writer(rt), client(key))
				} else {
					put(t, writer(rt), client(key), []byte(proKey))
				}
				exists[key] = !exists[key]
			},
			"apply a file": func(rt *rapid.T) {
				rotation = rapid.IntRange(0, 3).Draw(rt, "rotation")
				rotate(t, writer(rt), rotation, rotation)
			},
			"forget":         func(rt *rapid.T) { anyStore(rt).forgetCustomers(someMissing) },
			"a node leaves":  func(rt *rapid.T) { copies = append(copies, allEntries(anyStore(rt))) },
			"a node returns": func(rt *rapid.T) { mergeAll(t, anyStore(rt), rapid.SampledFrom(copies).Draw(rt, "copy")) },
		})
		for _, old := range copies {
			mergeAll(t, b, old)
		}
		converge(t, a, b)
		var keys []string
		for key := range exists {
			if exists[key] {
				keys = append(keys, key)
			}
		}
		wantRules(t, a, keyFile(t, rotation), keys...)
	})
}
