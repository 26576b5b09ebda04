package live

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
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

// forgetful returns a store that keeps few tombstones.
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
		if err = errors.Join(err, s.forgetCustomers(time.Now())); err != nil {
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
			to.forgetCustomers(time.Now())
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
	if changes := diff.Sets(want, s.Rules()); len(changes) > 0 {
		t.Errorf("node %s differs: %v", s.node, changes)
	}
}

func TestRotatedKeysLeaveOnlyFingerprints(t *testing.T) {
	dir := t.TempDir()
	s, _ := keptIn(t, dir)
	s.deleted = deletedCustomers{keep: 2}
	s.Initialize(keyFile(t, 0).set, Birth{})
	rotate(t, s, 1, 2)
	entries := s.entries.Len() - len(s.customerFingerprints.batches)
	rotate(t, s, 3, 12)
	restarted, _ := keptIn(t, dir)
	if s.entries.Len()-len(s.customerFingerprints.batches) != entries || restarted.Summary() != s.Summary() {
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
}

func TestBlocksDoNotUseUpTheFingerprintsOfCustomers(t *testing.T) {
	a, away := twoNodes(t)
	rotate(t, a, 1, 2)
	full := a.fingerprints.newBatches([]fingerprint{{1, 100}}, time.Now())[0]
	full.Body = make([]byte, maxFingerprints*fingerprintBytes*4/3) // only its length counts
	a.fingerprints.batches[full.Name] = full
	mergeAll(t, a, a.expired(time.Now()))
	copyAll(t, a, away)
	wantRules(t, a, keyFile(t, 2))
}

func TestAWrongClockBringsNoCustomerBack(t *testing.T) {
	for name, clocks := range map[string]struct{ forgetting, expiring time.Time }{
		"behind": {time.Unix(0, 0), time.Now()},
		"ahead":  {time.Now(), time.Now().AddDate(10, 0, 0)},
	} {
		t.Run(name, func(t *testing.T) {
			a, away := twoNodes(t)
			if _, err := a.applyConfigured(keyFile(t, 1), nil); err != nil {
				t.Fatal(err)
			}
			a.forgetCustomers(clocks.forgetting)
			mergeAll(t, a, a.expired(clocks.expiring))
			copyAll(t, a, away)
			wantRules(t, a, keyFile(t, 1))
		})
	}
}

func TestTheOldestFingerprintsOfCustomersMakeRoom(t *testing.T) {
	a, _ := twoNodes(t)
	rotate(t, a, 1, 2)
	put(t, a, client("lasting"), limits(1))
	put(t, a, client("lasting"), []byte(proKey)) // so that no batch has the highest count
	full := a.customerFingerprints.newBatches([]fingerprint{{1, 100}}, time.Now())[0]
	full.Body = make([]byte, (maxFingerprints*fingerprintBytes*4+2)/3) // only its length counts
	a.customerFingerprints.batches[full.Name] = full
	mergeAll(t, a, a.expired(time.Now()))
	a.forgetTombstones(time.Now().Add(longAfter))
	if _, kept := a.customerFingerprints.batches[full.Name]; !kept {
		t.Error("the latest batch is gone")
	}
	if slices.ContainsFunc(allEntries(a), func(e Entry) bool { return isBatch(e.Name) }) {
		t.Errorf("the entries are\n%s", encode(allEntries(a)))
	}
	wantRules(t, a, keyFile(t, 2))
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
			"forget":         func(rt *rapid.T) { anyStore(rt).forgetCustomers(time.Now()) },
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
