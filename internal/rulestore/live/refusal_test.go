package live

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

func expectFile(t *testing.T, r *Rules, state, reason string) {
	t.Helper()
	if got, _ := r.FileState(); got != state || r.FileError() != reason {
		t.Errorf("the file is %s (%q), want %s (%q)", got, r.FileError(), state, reason)
	}
}

// takeAllRoom makes every write fail until restore is called.
func takeAllRoom(s *Store) (restore func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.room
	s.room = room{}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.room = before
	}
}

func TestUnchangedFileIsAppliedFromTheStart(t *testing.T) {
	playOne(t, func(t *testing.T, r *Rules, other *one, _ *logged) {
		r.Configure(file(t, map[string]int{"free": 5}))
		other.find(r.Summary().File)
		r.Begin(t.Context())
		expectFile(t, r, FileApplied, "")
	})
}

func TestRefusedEditShowsUntilItIsFixed(t *testing.T) {
	playOne(t, func(t *testing.T, r *Rules, _ *one, _ *logged) {
		original, edited := file(t, map[string]int{"free": 1}), file(t, map[string]int{"free": 1, "pro": 2})
		r.Begin(t.Context())
		restore := takeAllRoom(r.store)
		r.Configure(edited)
		time.Sleep(2 * lingering)
		expectFile(t, r, FileBroken, ErrFull.Error())

		r.Configure(original)
		expectFile(t, r, FileApplied, "")

		r.Configure(edited)
		restore()
		r.Configure(edited)
		expectFile(t, r, FileApplied, "")
	})
}

func TestRefusedDeployShowsUntilItIsApplied(t *testing.T) {
	playOne(t, func(t *testing.T, r *Rules, other *one, _ *logged) {
		r.Configure(file(t, map[string]int{"free": 1, "pro": 2}))
		other.find(r.Summary().File)
		r.Begin(t.Context())
		restore := takeAllRoom(r.store)
		expectFile(t, r, FileWaiting, "")
		time.Sleep(2 * lingering)
		expectFile(t, r, FileBroken, ErrFull.Error())

		restore()
		time.Sleep(2 * followInterval)
		expectFile(t, r, FileApplied, "")
	})
}

// A node that has just started waits for itself. That does not make a refused edit one that may still be applied.
func TestRefusedEditShowsInTheFirstMinute(t *testing.T) {
	playOne(t, func(t *testing.T, r *Rules, _ *one, _ *logged) {
		r.Begin(t.Context())
		if _, _, err := r.Put(client("2001:db8::1"), []byte(`{"tier":"free"}`), Precondition{}); err != nil {
			t.Fatal(err)
		}
		edited, err := rules.Parse("rules.yaml", []byte("tiers: {free: []}\nclients: {'2001:db8::2': {tier: free}}"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := r.Configure(edited); err == nil {
			t.Fatal("one network has two entries")
		}
		for second := range 2 * lingering / time.Second {
			time.Sleep(time.Second)
			if state, waitsFor := r.FileState(); state != FileBroken {
				t.Fatalf("after %d s the file is %s for %q", second+1, state, waitsFor)
			}
		}
	})
}
