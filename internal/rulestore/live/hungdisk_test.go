package live

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/files/hungdisk"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// slowFile delays its next Save.
type slowFile struct {
	replicated.Storage
	delay time.Duration
}

func (f *slowFile) Save(write func(io.Writer) error) error {
	time.Sleep(f.delay)
	f.delay = 0
	return f.Storage.Save(write)
}

func TestRulesKeepArrivingWhileTheDiskHangs(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s := NewStore("a")
		s.file = replicated.NewFile(s.entries, &slowFile{storageIn(dir), time.Hour})
		began := time.Now()
		if _, _, err := s.Put(tier("refused"), limits(1), Precondition{}); !errors.Is(err, hungdisk.ErrHung) {
			t.Errorf("Put: %v", err)
		}
		other := NewStore("b")
		put(t, other, tier("merged"), limits(1))
		entries, _ := other.Newer(nil)
		merged, _, err := s.Merge(entries)
		s.saveAfterHang()
		if merged != 1 || err != nil || time.Since(began) != hungdisk.Timeout {
			t.Errorf("merged %d entries after %v: %v", merged, time.Since(began), err)
		}

		time.Sleep(time.Hour) // the refused change reaches the disk
		s.saveAfterHang()
		restarted, _ := keptIn(t, dir)
		if restarted.Summary() != other.Summary() {
			t.Errorf("the file has %s, want only the merged tier", restarted.Rules().LimitsJSON())
		}
	})
}

// alwaysSlowFile lets every Save time out.
type alwaysSlowFile struct {
	replicated.Storage
	saves atomic.Int32
}

func (f *alwaysSlowFile) Save(write func(io.Writer) error) error {
	f.saves.Add(1)
	time.Sleep(2 * hungdisk.Timeout)
	return f.Storage.Save(write)
}

func TestASlowDiskIsNotRewrittenForever(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s, other := NewStore("a"), NewStore("b")
		slow := &alwaysSlowFile{Storage: storageIn(dir)}
		s.file = replicated.NewFile(s.entries, slow)
		merge := func(name string) {
			put(t, other, tier(name), limits(1))
			entries, _ := other.Newer(nil)
			if _, _, err := s.Merge(entries); err != nil {
				t.Error(err)
			}
		}
		merge("first")
		time.Sleep(time.Minute)
		s.saveAfterHang()
		merge("second") // while the rewrite is still running
		for range 5 {
			s.saveAfterHang()
			time.Sleep(time.Minute)
		}
		restarted, _ := keptIn(t, dir)
		if slow.saves.Load() != 3 || restarted.Summary() != other.Summary() {
			t.Errorf("after %d saves, the file has %s; want 3 saves and both tiers", slow.saves.Load(), restarted.Rules().LimitsJSON())
		}
	})
}

func TestChecksReadTheRegionHistoryDuringASave(t *testing.T) {
	r := &Rules{store: NewStore("a")}
	r.store.mu.Lock()
	defer r.store.mu.Unlock()
	err := r.store.write(map[rules.EntityName][]byte{regionRecord(): []byte("{}")})
	if err != nil || string(r.RegionHistory()) != "{}" {
		t.Errorf("got %q, %v", r.RegionHistory(), err)
	}
}
