package volume

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func claim(t *testing.T, root string) *Slot {
	t.Helper()
	slot, err := Claim(root, true)
	must(t, err)
	t.Cleanup(func() { _ = slot.Release() }) // the test may have released it
	return slot
}

// use leaves what a node would leave in the slot. The rules file has the node's name, and was written in that year.
func use(t *testing.T, slot *Slot, name string, year int) {
	t.Helper()
	rules := filepath.Join(slot.Dir(), rulesFile)
	must(t, os.RemoveAll(rules))
	must(t, os.WriteFile(rules, []byte(name), 0o600))
	must(t, os.Chtimes(rules, time.Time{}, time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)))
	must(t, os.Mkdir(filepath.Join(slot.Dir(), "counters"), 0o700))
	must(t, os.WriteFile(filepath.Join(slot.Dir(), "counters", "1.log"), nil, 0o600))
	must(t, bootstrap.RecordName(slot.Dir(), membership.NodeID(name)))
}

func dropCounters(dir string) error { return os.RemoveAll(filepath.Join(dir, "counters")) }

func TestEveryInstanceStartsWithTheNewestRules(t *testing.T) {
	root := filepath.Join(t.TempDir(), "new")
	removed, last := claim(t, root), claim(t, root)
	use(t, removed, "old", 2020)
	use(t, last, "new", 2021)
	must(t, removed.Release())
	must(t, last.AdoptAbandoned(dropCounters))
	must(t, last.Release())

	for _, number := range []int{2, 1, 3} {
		slot := claim(t, root)
		rules, err := os.ReadFile(filepath.Join(slot.Dir(), rulesFile))
		if slot.Number != number || string(rules) != "new" {
			t.Errorf("got slot %d with the rules %q (%v); want slot %d", slot.Number, rules, err, number)
		}
	}
}

func TestANodeWaitsOnlyForCountersThatAreElsewhere(t *testing.T) {
	root := t.TempDir()
	own, running, removed := claim(t, root), claim(t, root), claim(t, root)
	use(t, running, "running", 2020)
	use(t, removed, "removed", 2020)
	must(t, removed.Release())
	expect := func(present membership.NodeID, want ...membership.NodeID) {
		t.Helper()
		got := own.NamesPresent(func(name membership.NodeID) bool { return name == present })
		if !slices.Equal(got, want) {
			t.Errorf("beside %q, the counters of %v are here; want %v", present, got, want)
		}
	}
	expect("")
	expect("running", "running")
	must(t, own.AdoptAbandoned(dropCounters))
	expect("", "removed")
	expect("running", "running", "removed")
}

func TestAJobLeavesTheCountersToTheService(t *testing.T) {
	root := t.TempDir()
	service := claim(t, root)
	use(t, service, "service", 2020)
	must(t, service.Release())
	job, err := Claim(root, false)
	must(t, err)
	must(t, job.Release())
	if next := claim(t, root); job.Number == service.Number || next.Number != service.Number {
		t.Errorf("the job got slot %d, and the service slot %d", job.Number, next.Number)
	}
}
