package merging

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/owner"
)

const hashedCounter = "quota/" + rules.HashedPrefix + "0123456789abcdefghij-_"

// expectKey checks the naming key. The zero Birth stands for a key that is not known.
func expectKey(t *testing.T, c *Cluster, want live.Birth) {
	t.Helper()
	key, known := c.NamingKey()
	if known != (want != live.Birth{}) || known != c.HasNamingKey() || known && key != want.NamingKey {
		t.Errorf("the naming key is %x (known: %v), want %x", key, known, want.NamingKey)
	}
}

// None of this needs Connect.
func TestANodeStartsInTheClusterThatItRemembers(t *testing.T) {
	cfg := testConfig()
	cfg.DataDir = t.TempDir()
	expect := func(newborn, remembered live.Birth) {
		t.Helper()
		c := open(t, cfg)
		id, _ := c.Locate([]byte("alice"))
		if c.Newborn() != newborn || c.Birth() != remembered {
			t.Errorf("Newborn is %v and Birth %v, want %v and %v", c.Newborn(), c.Birth(), newborn, remembered)
		}
		if id != owner.Seed(newborn.Seed).ID([]byte("alice")) || !c.InCluster(serving("a", newborn.Seed)) {
			t.Errorf("the seed is %d, want %d", c.Seed().Load(), newborn.Seed)
		}
		expectKey(t, c, remembered)
	}
	expect(ourBirth, live.Birth{})
	if err := highBirth.Save(cfg.DataDir); err != nil {
		t.Fatal(err)
	}
	expect(highBirth, highBirth)
}

func TestAfterAMoveTheKeyIsUnknownUntilTheRecordArrives(t *testing.T) {
	w := newWorld(t, testConfig(), serving("me", ourSeed), largerCluster...)
	expectKey(t, w.cluster, ourBirth)
	w.cluster.AdoptSeed(t.Context())
	write(w, &w.steps, nil)
	w.cluster.LearnBirth()
	w.expectSteps()
	expectKey(t, w.cluster, live.Birth{})
	if b := w.cluster.Newborn(); b != (live.Birth{}) {
		t.Errorf("the node would begin the cluster with the record %v", b)
	}

	w.births[highSeed] = highBirth
	w.during["learn key 2"] = func() { expectKey(t, w.cluster, live.Birth{}) } // or a check would use the old hash
	w.during["birth changed"] = func() { expectKey(t, w.cluster, highBirth) }
	w.cluster.LearnBirth()
	w.expectSteps("set former keys", "learn key 2", "birth changed")
	w.cluster.LearnBirth()
	w.expectSteps("set former keys")
}

func TestOnlyARestoreReplacesTheKeyOfACluster(t *testing.T) {
	w := newWorld(t, testConfig(), serving("me", ourSeed))
	w.births[ourSeed] = live.Birth{Seed: ourSeed, NamingKey: [16]byte{8}}
	w.adopted[highSeed] = live.NamingKey{7}
	w.cluster.LearnBirth()
	expectKey(t, w.cluster, ourBirth)

	w.adopted[ourSeed] = live.NamingKey{9}
	w.cluster.LearnBirth()
	expectKey(t, w.cluster, live.Birth{Seed: ourSeed, NamingKey: [16]byte{9}})
}

func TestTheFormerKeyIsKeptAsLongAsItsCounters(t *testing.T) {
	const lasts = 90 * time.Second
	for name, test := range map[string]struct {
		counters map[string]time.Duration
		keptFor  time.Duration
	}{
		"a hashed name":     {map[string]time.Duration{hashedCounter: lasts}, 2 * time.Minute},
		"the longest":       {map[string]time.Duration{hashedCounter: lasts, hashedCounter + "/b": time.Second, "plain": time.Hour}, 2 * time.Minute},
		"only a prefix":     {map[string]time.Duration{"quota/" + rules.HashedPrefix + "short": lasts}, 0},
		"no counter at all": {nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, largerCluster, func(t *testing.T, w *world) {
				for _, counter := range slices.Sorted(maps.Keys(test.counters)) {
					w.addCounter(counter, test.counters[counter])
				}
				w.births[highSeed] = highBirth
				w.cluster.AdoptSeed(t.Context())
				for passed := time.Duration(0); passed < 3*time.Minute; passed += time.Second {
					clear(w.kept) // another node has overwritten the record
					w.cluster.LearnBirth()
					if isKept := slices.Contains(w.formerKeys, ourBirth.NamingKey); isKept != (passed < test.keptFor) {
						t.Fatalf("after %v, the former keys are %x", passed, w.formerKeys)
					}
					pass(time.Second)
				}
				if len(w.kept) > 0 {
					t.Errorf("the node still writes %v", w.kept)
				}
			})
		})
	}
}

func TestANodeWithPlainNamesKeepsNoFormerKey(t *testing.T) {
	cfg := testConfig()
	cfg.HashesNames = false
	w := newWorld(t, cfg, serving("me", ourSeed), largerCluster...)
	w.births[highSeed] = highBirth
	w.addCounter(hashedCounter, time.Hour)
	w.cluster.AdoptSeedToLeave()
	if len(w.kept) > 0 || slices.Contains(w.steps, "set former keys") {
		t.Errorf("the node keeps %v after the steps %q", w.kept, w.steps)
	}
	expectKey(t, w.cluster, highBirth)
}

func TestAdoptingTheNamingOfABackup(t *testing.T) {
	own, other := &live.Naming{Key: ourBirth.NamingKey}, &live.Naming{Key: live.NamingKey{9}}
	for name, test := range map[string]struct {
		to       *live.Naming
		writeErr error
		steps    []string
		changes  int
		want     *live.Naming
	}{
		"plain names":  {nil, nil, nil, 0, own},
		"the same key": {own, nil, []string{"record key 1", "set former keys"}, 0, own},
		"another key":  {other, nil, []string{"record key 9", "set former keys", "rehash with key 9", "birth changed"}, 1, other},
		"a full disk":  {other, errors.New("no space left"), nil, 0, own},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testConfig(), serving("me", ourSeed))
			w.writeErr = test.writeErr
			w.during["rehash with key 9"] = func() { expectKey(t, w.cluster, ourBirth) }
			changes, err := w.cluster.AdoptNaming(NamingChange{From: own.Key, To: test.to})
			if !errors.Is(err, test.writeErr) || len(changes) != test.changes {
				t.Errorf("%d changes, and the error %v", len(changes), err)
			}
			w.expectSteps(test.steps...)
			expectKey(t, w.cluster, live.Birth{Seed: ourSeed, NamingKey: test.want.Key})
		})
	}
}
