package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Two processes with one data directory: the second decides without a disk, and gets what the
// first has written when that has gone.
func TestSecondProcessWaits(t *testing.T) {
	long := rule(t, limit.FixedWindow, 100, 1000*time.Hour)
	first := started(t, t.TempDir(), start)
	if !InUse(first.dir) {
		t.Error("nobody would notice that the directory is in use")
	}
	second := started(t, first.dir, start)
	if !second.isFailing() || !second.log.has("another process is using the data directory") {
		t.Errorf("failing: %v; %s", second.isFailing(), second.log.text)
	}
	first.charge("a", long, 10)
	second.charge("b", long, 20)
	second.step()
	if len(second.files()) != 0 {
		t.Errorf("the second has written: %v", second.files())
	}
	if err := first.disk.Finish(t.Context()); err != nil {
		t.Fatal(err)
	}
	second.step()
	if a, b := second.left("a", long), second.left("b", long); a != 90 || b != 80 || second.isFailing() {
		t.Errorf("%d and %d left, failing: %v; want 90 and 80, and a disk", a, b, second.isFailing())
	}
	second.kill()
	if InUse(first.dir) {
		t.Error("the directory still counts as used")
	}
	last := second.restarted(0)
	if a, b := last.left("a", long), last.left("b", long); a != 90 || b != 80 {
		t.Errorf("%d and %d left after a restart; want 90 and 80", a, b)
	}
	last.kill()
}

// A node that ends while another process has its directory says what is lost.
func TestFinishWithoutADirectory(t *testing.T) {
	long := rule(t, limit.FixedWindow, 100, 1000*time.Hour)
	first := started(t, t.TempDir(), start)
	defer first.kill()
	second := started(t, first.dir, start)
	if err := second.disk.Finish(t.Context()); err != nil {
		t.Errorf("%v, and there is no counter", err)
	}
	second = started(t, first.dir, start)
	second.charge("a", long, 10)
	err := second.disk.Finish(t.Context())
	if missing, ok := errors.AsType[*MissingError](err); !ok || missing.Counters != 1 || !errors.Is(err, errInUse) {
		t.Error(err)
	}
}

func TestWhoseCountersTheyAre(t *testing.T) {
	long := rule(t, limit.FixedWindow, 100, 1000*time.Hour)
	for _, c := range []struct {
		what         string
		theirs, ours []string
		foreign      bool
	}{
		{"the same cluster", []string{"x"}, []string{"x"}, false},
		{"another", []string{"x"}, []string{"y"}, true},
		{"one that has grown together with another", []string{"x"}, []string{"a", "x"}, false},
		{"no id was known yet", nil, []string{"y"}, false},
		{"no id is known now", []string{"x"}, nil, false},
	} {
		n := newNode(t, t.TempDir(), start)
		n.clusters = c.theirs
		for range 2 { // a folder of that name may be there already
			n.disk.Load(t.Context())
			n.charge("a", long, 10)
			n.step()
			n.kill()
			n = newNode(t, n.dir, start)
			n.clusters = c.ours
			n.disk.Load(t.Context())
			want := int64(90)
			if c.foreign {
				want = 100
			}
			if got := n.left("a", long); got != want || n.log.has("belong to a different cluster") != c.foreign {
				t.Errorf("%s: %d left; want %d. %s", c.what, got, want, n.log.text)
			}
			n.kill()
			if !c.foreign {
				break
			}
			n = newNode(t, n.dir, start)
			n.clusters = c.theirs
		}
		kept, err := filepath.Glob(filepath.Join(n.dir, foreign+"*", "1.log"))
		if err != nil || len(kept) > 0 != c.foreign {
			t.Errorf("%s: kept as %v, %v", c.what, kept, err)
		}
	}
}

// A disk comes with its node to a cluster with another secret: names count, IDs do not.
func TestAnotherSecret(t *testing.T) {
	long := rule(t, limit.FixedWindow, 100, 1000*time.Hour)
	n := started(t, t.TempDir(), start)
	for i := range 200 {
		n.charge(client(i), long, 10)
	}
	n.step()
	n.kill()
	n = newNode(t, n.dir, start)
	n.disk.cfg.Seed.Set(seed + 1)
	n.disk.Load(t.Context())
	if c := n.table.Stats().Counters; c != 200 {
		t.Errorf("%d counters; want 200", c)
	}
	n.kill()
}

// What is not ours stays as it is.
func TestStrangeFiles(t *testing.T) {
	dir := t.TempDir()
	n := started(t, dir, start)
	for name, text := range map[string]string{"notes": "x", "01.log": "x", "3.log": "a later version's", "4.log": ""} {
		if err := os.WriteFile(filepath.Join(dir, folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n.kill()
	n = n.restarted(0)
	if !n.log.has("3.log") || n.log.count("WARN") != 1 {
		t.Errorf("want a warning of 3.log: %s", n.log.text)
	}
	n.charge("a", rule(t, limit.FixedWindow, 100, 1000*time.Hour), 10)
	n.step()
	files := n.files()
	for _, name := range []string{"notes", "01.log", "3.log.unread", "5.log"} {
		if _, ok := files[name]; !ok {
			t.Errorf("%s is gone: %v", name, files)
		}
	}
	n.kill()
}

// A file that the system cannot read is not deleted: it may be able to another day.
func TestUnreadableFileIsKept(t *testing.T) {
	n := started(t, t.TempDir(), start)
	if err := os.Mkdir(pathOf(n.disk.dir, 3), 0o700); err != nil {
		t.Fatal(err)
	}
	n.kill()
	n = n.restarted(0)
	n.step()
	if _, kept := n.files()["3.log.unread"]; !kept || n.damaged != 1 || n.log.count("WARN") != 1 {
		t.Errorf("files %v, %d damaged: %s", n.files(), n.damaged, n.log.text)
	}
	n.kill()
}

// A node that goes over to another cluster loses what it has in memory, and reads its disk once more.
// What it writes then outlives the files before.
func TestReload(t *testing.T) {
	long := rule(t, limit.FixedWindow, 100, 1000*time.Hour)
	n := started(t, t.TempDir(), start)
	for i := range 200 {
		n.charge(client(i), long, 10)
	}
	n.step()
	for p := range partitions {
		n.table.SetPhase(p, owner.None)
		n.table.SetPhase(p, owner.Holding)
	}
	n.disk.cfg.Seed.Set(seed + 1)
	n.disk.Reload(t.Context())
	for i := range 200 {
		if left := n.left(client(i), long); left != 90 {
			t.Fatalf("%s: %d left, want 90", client(i), left)
		}
	}
	n.charge(client(0), long, 10)
	for range 2 * int(passTime/every) {
		n.step()
	}
	n.kill()
	if n = n.restarted(0); n.left(client(0), long) != 80 || n.left(client(1), long) != 90 {
		t.Errorf("after a restart %d and %d left", n.left(client(0), long), n.left(client(1), long))
	}
	n.kill()
}
