package rulefile

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// applied records the rules that a file puts in force.
type applied struct {
	by     []string
	broken bool // the file is, as far as was told
	err    error
}

func (a *applied) Apply(set *rules.Set, by string) error {
	if a.broken = set == nil; a.broken {
		return nil
	}
	a.by = append(a.by, by)
	return a.err
}

const (
	aRule  = "tiers:\n  default:\n    - {name: a, algorithm: fixed_window, limit: 1, window: 1s}\n"
	bRule  = "tiers:\n  default:\n    - {name: b, algorithm: fixed_window, limit: 1, window: 1s}\n"
	broken = "tiers:\n  default:\n    - {name: b, algorithm: fixed_window, limt: 1, window: 1s}\n"
)

// followed returns a rule file with aRule, which has been read, and its log.
func followed(t *testing.T) (f *File, write func(string), log *strings.Builder) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "rules.yaml")
	write = func(text string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(aRule)
	log = &strings.Builder{}
	f, _, err := Open(Source{Name: name}, slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	return f, write, log
}

// A file that is still being written may be valid. It is applied when it no longer changes.
func TestChangedFileIsAppliedOnceItRests(t *testing.T) {
	f, write, log := followed(t)
	to := &applied{}
	for _, step := range []struct {
		text   string
		want   int  // how many were applied by then
		broken bool // the node was last told that the file is broken
	}{
		{aRule, 0, false}, {aRule, 0, false}, // not changed
		{bRule, 0, false}, {bRule[:20], 0, false}, {bRule, 0, false}, {bRule, 1, false}, {bRule, 1, false},
		{aRule, 1, false}, {bRule, 1, false}, {bRule, 1, false}, // changed and back
		{broken, 1, false}, {broken, 1, true}, {broken, 1, true},
		{bRule, 1, true}, {bRule, 2, false}, // refused content does not count as applied
	} {
		write(step.text)
		if f.Poll(to); len(to.by) != step.want {
			t.Fatalf("after %q: applied %q, want %d", step.text, to.by, step.want)
		}
		if to.broken != step.broken {
			t.Fatalf("after %q: broken %v, want %v", step.text, to.broken, step.broken)
		}
	}
	if got := log.String(); strings.Count(got, "level=ERROR") != 2 || // once for each of the two problems
		!strings.Contains(got, "rules.yaml:3:42: tiers.default[0].limt: ") {
		t.Errorf("logged\n%s", got)
	}
}

// Like in a Kubernetes ConfigMap: the name is a symlink that changes, and times may be old.
func TestSwappedSymlink(t *testing.T) {
	f, write, _ := followed(t)
	write(aRule)
	dir := filepath.Dir(f.Name)
	for name, text := range map[string]string{"one": aRule, "two": bRule} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	link := func(to string) {
		next := filepath.Join(dir, "next")
		if err := errors.Join(os.Symlink(to, next), os.Rename(next, f.Name)); err != nil {
			t.Fatal(err)
		}
	}
	to := &applied{}
	link("one")
	f.Poll(to)
	f.Poll(to)
	link("two")
	f.Poll(to)
	f.Poll(to)
	if len(to.by) != 1 || !strings.HasPrefix(to.by[0], "changed file ") {
		t.Errorf("applied %q", to.by)
	}
}

// SIGHUP reads the file at once.
func TestReload(t *testing.T) {
	f, write, log := followed(t)
	to := &applied{}
	f.Reload(to)
	write(bRule)
	f.Reload(to)
	f.Poll(to)
	f.Poll(to)
	if len(to.by) != 2 || to.by[1] != "SIGHUP "+f.Name {
		t.Errorf("applied %q", to.by)
	}
	to.err = errors.New("the disk is full")
	if f.Reload(to); !strings.Contains(log.String(), "the disk is full") {
		t.Errorf("logged\n%s", log)
	}
	f.Poll(to)
	f.Poll(to)
	if n := strings.Count(log.String(), "the disk is full"); n != 1 {
		t.Errorf("told %d times", n)
	}
	if f.Reload(to); strings.Count(log.String(), "the disk is full") != 2 {
		t.Error("who sends another signal is told nothing")
	}
	to.err = nil
	if f.Poll(to); len(to.by) == 2 || to.by[len(to.by)-1] != "changed file "+f.Name {
		t.Errorf("it is not tried again: %q", to.by)
	}
	before := len(to.by)
	if f.Poll(to); len(to.by) != before {
		t.Error("what is in force is applied again")
	}
}

// If the file is deleted, nothing changes, and there is one log line. SIGHUP logs it again.
func TestLostFile(t *testing.T) {
	f, write, log := followed(t)
	to := &applied{}
	if err := os.Remove(f.Name); err != nil {
		t.Fatal(err)
	}
	if f.Poll(to); to.broken {
		t.Error("a file that is just being replaced counts as broken")
	}
	f.Poll(to)
	if n := strings.Count(log.String(), "cannot be read"); n != 1 || len(to.by) != 0 || !to.broken {
		t.Errorf("%d lines, applied %q, broken: %v", n, to.by, to.broken)
	}
	write(aRule) // as it was
	if f.Poll(to); len(to.by) != 1 || to.broken {
		t.Errorf("applied %q, broken: %v", to.by, to.broken)
	}
	if err := os.Remove(f.Name); err != nil {
		t.Fatal(err)
	}
	f.Reload(to)
	write(bRule)
	f.Poll(to)
	f.Poll(to)
	if n := strings.Count(log.String(), "cannot be read"); n != 2 || len(to.by) != 2 {
		t.Errorf("%d lines, applied %q", n, to.by)
	}
}

// The metric counts each refused file once, and also a deleted one.
func TestRefusedFilesAreCounted(t *testing.T) {
	f, write, _ := followed(t)
	registry := meter.NewRegistry(f.Metric())
	look := func() float64 {
		for range 3 {
			f.Poll(&applied{})
		}
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		return families[0].GetMetric()[0].GetCounter().GetValue()
	}
	for want, text := range []string{aRule, broken, bRule[:20]} {
		if write(text); look() != float64(want) {
			t.Errorf("%q: %v, want %d", text, look(), want)
		}
	}
	if err := os.Remove(f.Name); err != nil {
		t.Fatal(err)
	}
	if got := look(); got != 3 {
		t.Errorf("without a file: %v, want 3", got)
	}
}
