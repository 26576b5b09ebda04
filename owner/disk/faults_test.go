package disk

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// disks is files that fail when they are told to, and forget what was not synced.
type disks struct {
	mu    sync.Mutex // guards files; checkpoints and the syncer both create some
	files []*faulty
	fails func(what string) bool // nil: never
}

type faulty struct {
	*os.File
	on     *disks
	synced int64
}

func (d *disks) create(path string) (file, error) {
	if d.fail("create") {
		return nil, &os.PathError{Op: "open", Path: path, Err: syscall.ENOSPC}
	}
	f, err := create(path)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.files = append(d.files, &faulty{File: f.(*os.File), on: d})
	return d.files[len(d.files)-1], nil
}

func (d *disks) fail(what string) bool { return d.fails != nil && d.fails(what) }

func (f *faulty) Write(b []byte) (int, error) {
	if f.on.fail("write") {
		n, _ := f.File.Write(b[:len(b)/2])
		return n, syscall.ENOSPC
	}
	return f.File.Write(b)
}

func (f *faulty) Sync() error {
	if f.on.fail("sync") {
		return syscall.EIO
	}
	info, err := f.Stat()
	f.synced = info.Size()
	return err
}

func (f *faulty) Truncate(size int64) error {
	if f.on.fail("truncate") {
		return syscall.EIO
	}
	return f.File.Truncate(size)
}

// crash ends the machine: of what was not synced, a part of each file is there.
func (d *disks) crash(part func(unsynced int64) int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, f := range d.files {
		if info, err := os.Stat(f.Name()); err == nil && info.Size() > f.synced {
			os.Truncate(f.Name(), f.synced+part(info.Size()-f.synced))
		}
	}
	d.files = nil
}

func (n *node) use(d *disks) {
	n.disk.log.create = d.create
	n.disk.syncer.log.create = d.create
}

// Whatever fails and whenever the machine stops: a counter that a checkpoint has written has at least
// that after a restart, and never more than was ever charged.
func TestNothingWrittenIsLost(t *testing.T) {
	longtest.Checks(t, 20)
	rapid.Check(t, func(r *rapid.T) {
		const most = 1_000_000
		long := rule(t, limit.FixedWindow, most, 1000*24*time.Hour)
		dir, err := os.MkdirTemp("", "ringlimit-disk-")
		if err != nil {
			r.Fatal(err)
		}
		defer os.RemoveAll(dir)
		media := &disks{}
		n := started(t, dir, start)
		n.use(media)
		var charged, safe [5]int64 // by client: in all, and by the last checkpoint that succeeded
		restart := func() {
			n.kill()
			media.crash(func(unsynced int64) int64 { return rapid.Int64Range(0, unsynced).Draw(r, "survives") })
			n = n.restarted(time.Second)
			n.use(media)
			for i := range charged {
				used := most - n.left(client(i), long)
				if used < safe[i] || used > charged[i] {
					r.Fatalf("%s has used %d; want %d to %d", client(i), used, safe[i], charged[i])
				}
				charged[i] = used
			}
		}
		r.Repeat(map[string]func(*rapid.T){
			"charge": func(r *rapid.T) {
				i, cost := rapid.IntRange(0, 4).Draw(r, "client"), rapid.Int64Range(1, 9).Draw(r, "cost")
				n.charge(client(i), long, cost)
				charged[i] += cost
			},
			"round": func(r *rapid.T) {
				n.now += int64(every)
				n.wall += int64(every)
				written := n.counters
				n.step()
				if !n.isFailing() {
					safe = charged
				} else if n.counters != written {
					r.Fatal("a round that failed has counted")
				}
			},
			"round on a broken disk": func(r *rapid.T) {
				fails := rapid.SliceOfN(rapid.Bool(), 1, 8).Draw(r, "fails")
				media.fails = func(string) (f bool) {
					if len(fails) > 0 {
						f, fails = fails[0], fails[1:]
					}
					return f
				}
				n.step()
				media.fails = nil
				if !n.isFailing() {
					safe = charged
				}
			},
			"crash": func(*rapid.T) { restart() },
			"": func(r *rapid.T) {
				if files := n.files(); len(files) > 12 {
					r.Fatalf("%d files", len(files))
				}
			},
		})
		restart()
		n.kill()
	})
}

func client(i int) string { return string(rune('a' + i)) }

// A process may be killed at any moment of a write: wherever a file ends, its whole blocks are
// read, and nobody is warned.
func TestFileCutAtEveryByte(t *testing.T) {
	longtest.Skip(t)
	long := rule(t, limit.FixedWindow, 100, 1000*time.Hour)
	n := started(t, t.TempDir(), start)
	var ends []int64 // of the blocks
	for i := range 4 {
		n.charge(client(i), long, 10)
		n.disk.pass = pass{first: 1, later: true} // in the midst of a pass there is one file
		n.step()
		ends = append(ends, n.files()["1.log"])
	}
	n.kill()
	whole, err := os.ReadFile(pathOf(n.disk.dir, 1))
	if err != nil {
		t.Fatal(err)
	}
	for cut := range whole {
		if err := os.WriteFile(pathOf(n.disk.dir, 1), whole[:cut], 0o600); err != nil {
			t.Fatal(err)
		}
		n = n.restarted(0)
		for i := range ends {
			want := int64(100)
			if int64(cut) >= ends[i] {
				want = 90
			}
			if got := n.left(client(i), long); got != want {
				t.Fatalf("cut at %d: %s has %d left; want %d", cut, client(i), got, want)
			}
		}
		if n.log.has("WARN") {
			t.Fatalf("cut at %d: %s", cut, n.log.text)
		}
		n.kill()
	}
}

// A damaged byte costs the counters of its block, or those behind it, and adds none.
func TestDamagedByte(t *testing.T) {
	long := rule(t, limit.FixedWindow, 100, 1000*time.Hour)
	n := started(t, t.TempDir(), start)
	for i := range 4 {
		n.charge(client(i), long, 10)
		n.disk.pass = pass{first: 1, later: true}
		n.step()
	}
	n.kill()
	path := pathOf(n.disk.dir, 1)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for at := range whole {
		whole[at] ^= 0xff
		if err := os.WriteFile(path, whole, 0o600); err != nil {
			t.Fatal(err)
		}
		whole[at] ^= 0xff
		n = n.restarted(0)
		there := 0
		for i := range 4 {
			switch n.left(client(i), long) {
			case 90:
				there++
			case 100:
			default:
				t.Fatalf("byte %d: %s has %d left", at, client(i), n.left(client(i), long))
			}
		}
		if at > bytes.IndexByte(whole, '\n') && (there == 4 || n.damaged == 0 && !n.log.has("is truncated")) {
			t.Fatalf("byte %d is damaged, and nobody has noticed: %s", at, n.log.text)
		}
		n.kill()
	}
}

// A disk that is full is told of once. Counters stay in memory, and are written when there is room.
func TestFullDisk(t *testing.T) {
	long := rule(t, limit.FixedWindow, 100, 1000*time.Hour)
	n := started(t, t.TempDir(), start)
	full := true
	n.use(&disks{fails: func(what string) bool { return full && what == "write" }})
	n.charge("a", long, 10)
	for range 3 {
		n.step()
	}
	if !n.isFailing() || len(n.files()) != 0 {
		t.Errorf("failing: %v, files: %v; want a failing disk, and nothing on it", n.isFailing(), n.files())
	}
	if told := n.log.count("no space left on device"); told != 1 {
		t.Errorf("it was told of %d times: %s", told, n.log.text)
	}
	full = false
	n.step()
	if n.isFailing() {
		t.Error("it still counts as failing")
	}
	n.kill()
	n = n.restarted(0)
	if got := n.left("a", long); got != 90 {
		t.Errorf("%d left; want 90", got)
	}
	n.kill()
}

// The data directory may be anything: the node goes on without, and says why.
func TestUnusableDirectory(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, folder), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	n := started(t, dir, start)
	if !n.isFailing() || !n.log.has("not a directory") {
		t.Errorf("failing: %v; %s", n.isFailing(), n.log.text)
	}
	if err := os.Remove(filepath.Join(dir, folder)); err != nil {
		t.Fatal(err)
	}
	n.step()
	if n.isFailing() || len(n.files()) != 0 {
		t.Errorf("failing: %v", n.isFailing())
	}
	n.kill()
}
