package live

import (
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

// In these tests a member of level 0 stands for the previous release, and counter for a field that it lacks.
const withCounter = `{"rules":[{"name":"all","counter":"c","algorithm":"fixed_window","limit":7,"window":"60s"}]}`

func setWithCounter(t *testing.T) *rules.Set {
	t.Helper()
	set, err := new(rules.Set).With(map[rules.EntityName][]byte{tier("free"): []byte(withCounter)})
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestNewFieldIsRefusedBesideAnOldNode(t *testing.T) {
	store := NewStore("a")
	store.peers = leveledPeers{}
	store.newFields = map[string]uint8{"counter": level.Current}
	put(t, store, tier("free"), limits(5))
	before := store.Summary()
	_, _, putErr := store.Put(tier("free"), []byte(withCounter), Precondition{})
	_, applyErr := store.applyConfigured(newConfigured(setWithCounter(t)), newConfigured(new(rules.Set)))
	for _, err := range []error{putErr, applyErr} {
		if err == nil || !strings.Contains(err.Error(), "counter: is not supported by node b") {
			t.Errorf("the error is %v", err)
		}
	}
	if store.Summary() != before {
		t.Error("a refused change was written")
	}
}

func TestConfiguredNewFieldWaitsForTheUpgrade(t *testing.T) {
	playOne(t, func(t *testing.T, r *Rules, other *one, _ *logged) {
		r.store.mu.Lock()
		r.store.newFields = map[string]uint8{"counter": level.Current}
		r.store.mu.Unlock()
		other.find(membership.NoRuleFile)
		r.Begin(t.Context())
		if _, err := r.Configure(setWithCounter(t)); err == nil || !strings.Contains(err.Error(), "node b") {
			t.Errorf("the error is %v", err)
		}
		time.Sleep(5 * time.Minute)
		if state, _ := r.FileState(); state == FileApplied || !strings.Contains(shown(r.Set()), `"limit":5,`) {
			t.Errorf("before the upgrade: %s, with\n%s", state, shown(r.Set()))
		}

		other.mu.Lock()
		other.other.Level = level.Current
		other.mu.Unlock()
		time.Sleep(time.Minute)
		if state, _ := r.FileState(); state != FileApplied || !strings.Contains(shown(r.Set()), `"counter":"c"`) {
			t.Errorf("after the upgrade: %s, with\n%s", state, shown(r.Set()))
		}
	})
}

func TestPackedFieldTravelsInWhiteSpace(t *testing.T) {
	from, to := NewStore("a"), NewStore("b")
	written := put(t, from, tier("free"), []byte(withCounter))
	sent, _ := from.Newer(nil)
	if len(sent) != 1 || strings.Contains(string(sent[0].Body), "counter") || sent[0].Stamp() != written.Stamp() {
		t.Fatalf("it sends %+v", sent)
	}
	copyAll(t, to, from)
	if got, _ := to.Get(tier("free")); string(got.Body) != string(written.Body) {
		t.Errorf("%s arrived as %s", written.Body, got.Body)
	}
}

func TestStoreCountsThePackedSize(t *testing.T) {
	store := NewStore("a")
	put(t, store, tier("free"), []byte(withCounter))
	put(t, store, tier("free"), []byte(strings.Replace(withCounter, "7", "8", 1)))
	sent, _ := store.Newer(nil)
	if want := len("free") + len(sent[0].Body); store.entries.Bytes() != want {
		t.Errorf("the store counts %d bytes, but sends %d", store.entries.Bytes(), want)
	}
	store.room.bytes = 2 * (2*store.entries.Bytes() - 1) // writes may fill half of the room
	if _, _, err := store.Put(tier("paid"), []byte(withCounter), Precondition{}); err != ErrFull {
		t.Errorf("the error is %v", err)
	}
}
