package live

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
)

func keptIn(t testing.TB, dir string) (*Store, []string) {
	t.Helper()
	s := NewStore("a")
	warnings, err := s.keepIn(dir)
	if err != nil {
		t.Fatal(err)
	}
	return s, warnings
}

func TestAStoreOutlivesItsNode(t *testing.T) {
	dir := t.TempDir()
	s, _ := keptIn(t, dir)
	if _, err := s.Initialize(file(t, map[string]int{"free": 1, "paid": 2}), Birth{}); err != nil {
		t.Fatal(err)
	}
	put(t, s, tier("free"), limits(5))
	put(t, s, client("\x00<&\u2028\""), []byte(`{"tier":"free"}`))
	remove(t, s, tier("paid"))
	other := NewStore("b")
	put(t, other, tier("more"), limits(3))
	copyAll(t, s, other)
	again, warnings := keptIn(t, dir)
	if again.Summary() != s.Summary() || shown(again.Rules()) != shown(s.Rules()) || warnings != nil {
		t.Errorf("%+v, %+v, %v\n%s\n%s", s.Summary(), again.Summary(), warnings, shown(s.Rules()), shown(again.Rules()))
	}
	if e := put(t, again, tier("free"), limits(6)); e.Version.Count != s.Summary().Version+1 {
		t.Errorf("it counts on from %d, not from %d", e.Version.Count-1, s.Summary().Version)
	}
}

func TestDamagedFileIsNamedAndTheOneBeforeIsUsed(t *testing.T) {
	for name, damage := range map[string]func(path string) error{
		"cut":     func(path string) error { return os.Truncate(path, 100) },
		"empty":   func(path string) error { return os.Truncate(path, 0) },
		"flipped": flip,
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s, _ := keptIn(t, dir)
			put(t, s, tier("free"), limits(1))
			put(t, s, tier("free"), limits(2))
			if err := damage(FileIn(dir).Path()); err != nil {
				t.Fatal(err)
			}
			again, warnings := keptIn(t, dir)
			if len(warnings) != 1 || !strings.Contains(warnings[0], FileIn(dir).Path()+" is damaged") {
				t.Errorf("warnings %q", warnings)
			}
			if !strings.Contains(shown(again.Rules()), `"limit":1`) {
				t.Errorf("in force:\n%s", shown(again.Rules()))
			}
			// The damaged file must not become the one before.
			put(t, again, tier("free"), limits(3))
			if err := damage(FileIn(dir).Path()); err != nil {
				t.Fatal(err)
			}
			if third, _ := keptIn(t, dir); !strings.Contains(shown(third.Rules()), `"limit":1`) {
				t.Errorf("in force after another damage:\n%s", shown(third.Rules()))
			}
			if _, err := os.Stat(FileIn(dir).Path() + ".damaged"); err != nil {
				t.Error(err)
			}
		})
	}
}

func flip(path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	data[len(data)/2] ^= 1
	return os.WriteFile(path, data, 0o600)
}

func TestTwoDamagedFilesAreAnError(t *testing.T) {
	dir := t.TempDir()
	s, _ := keptIn(t, dir)
	put(t, s, tier("free"), limits(1))
	if err := flip(FileIn(dir).Path()); err != nil { // and none before it
		t.Fatal(err)
	}
	if _, err := NewStore("a").keepIn(dir); err == nil || !strings.Contains(err.Error(), FileIn(dir).Path()+" is damaged") {
		t.Errorf("a damaged file alone: %v", err)
	}
	if _, err := os.Stat(FileIn(dir).Path()); err != nil {
		t.Errorf("it was moved: %v", err)
	}
}

// A file that cannot be read is not a damaged one: it may hold what was written last.
func TestAFileThatCannotBeReadStaysWhereItIs(t *testing.T) {
	dir := t.TempDir()
	s, _ := keptIn(t, dir)
	put(t, s, tier("free"), limits(1))
	put(t, s, tier("free"), limits(2))
	path := FileIn(dir).Path()
	if err := errors.Join(os.Remove(path), os.Mkdir(path, 0o700)); err != nil { // even root cannot read it
		t.Fatal(err)
	}
	if _, err := NewStore("a").keepIn(dir); err == nil || !strings.Contains(err.Error(), path) || strings.Contains(err.Error(), "damaged") {
		t.Errorf("error %v", err)
	}
	if _, err := os.Stat(path); err != nil {
		t.Errorf("it was moved: %v", err)
	}
}

// failingFile fails every Save.
type failingFile struct {
	replicated.Storage
	err error
}

func (f failingFile) Save(func(io.Writer) error) error { return f.err }

// What cannot be written is not in force: it would be gone after a restart.
func TestAWriteThatCannotBeKeptIsRefused(t *testing.T) {
	s := NewStore("a")
	full := errors.New("no space left")
	s.file = replicated.NewFile(s.entries, failingFile{err: full})
	if _, _, err := s.Put(tier("free"), limits(1), Precondition{}); !errors.Is(err, full) || !s.Empty() {
		t.Errorf("%v, %+v", err, s.Summary())
	}
	other := NewStore("b")
	put(t, other, tier("free"), limits(1))
	entries, _ := other.Newer(nil)
	n, warnings, err := s.Merge(entries) // the cluster has it
	if n != 1 || err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], full.Error()) {
		t.Errorf("%d, %q, %v", n, warnings, err)
	}
}
