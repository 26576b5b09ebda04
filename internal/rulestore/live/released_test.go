package live

import (
	"crypto/sha256"
	"encoding/binary"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// testdata/released has a rule file, and the data directory of a node of version 0.1.0 that began
// a cluster with it. Afterwards somebody gave the tier default another limit, 77.

func released(t *testing.T) (s *Store, text string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/released")); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(dir + "/rules.yaml")
	if err != nil {
		t.Fatal(err)
	}
	s, warnings := keptIn(t, dir)
	if len(warnings) > 0 {
		t.Errorf("warnings %q", warnings)
	}
	return s, string(data)
}

func parsed(t *testing.T, text string) *rules.Set {
	t.Helper()
	set, err := rules.Parse("rules.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// A cluster that an earlier version began keeps its rules when all its nodes are upgraded. What
// changes in the file from then on takes effect, and nothing else does.
func TestAnUpgradeChangesNoRules(t *testing.T) {
	s, text := released(t)
	if _, err := s.Initialize(parsed(t, text), Birth{}); err != nil {
		t.Fatal(err)
	}
	before := shown(s.Rules())
	for range 2 {
		if made, err := s.applyConfigured(newConfigured(parsed(t, text)), nil); len(made) > 0 || err != nil || shown(s.Rules()) != before {
			t.Errorf("%v, %v", made, err)
		}
	}
	made, err := s.applyConfigured(newConfigured(parsed(t, strings.Replace(text, "limit: 1000", "limit: 2000", 1))), nil)
	if err != nil || len(made) != 1 || made[0].String() != "tier/free: reads.limit: 1000 -> 2000" {
		t.Errorf("%v, %v", made, err)
	}
}

// A text has the same canonical body in every version. Else nodes of two versions would never
// agree on one file, and after an upgrade all of it would count as changed, and undo what was
// changed by API. So a field that package rules learns is left out of bodies that do not set it.
func TestBodiesAreAsTheReleasedVersionWroteThem(t *testing.T) {
	s, text := released(t)
	var same []string
	for name, body := range parsed(t, text).Entities() {
		e, ok := s.Get(name)
		if ok && string(e.Body) == string(body) {
			same = append(same, name.String())
		} else if name != tier("default") {
			t.Errorf("%s is\n%s, and was\n%s", name, body, e.Body)
		}
	}
	if want := []string{"tier/free", "client/cust_42", "client/cust_7"}; !slices.Equal(same, want) {
		t.Errorf("compared %q, want %q", same, want)
	}
}

// Nodes of version 0.1.0 would leave out a tier that has a value which they do not know. They read
// durability: disk as sync, and their sums of it are the same.
func TestTheReleasedVersionReadsDurabilityDisk(t *testing.T) {
	dir := t.TempDir()
	s, _ := keptIn(t, dir)
	text := "tiers: {free: [{name: all, algorithm: fixed_window, limit: 1, window: 1h, durability: disk}]}"
	if _, err := s.Initialize(parsed(t, text), Birth{}); err != nil {
		t.Fatal(err)
	}
	put(t, s, tier("paid"), []byte(`{"rules":[{"name":"all","algorithm":"fixed_window","limit":1,"window":"1h","durability":"disk"}]}`))
	kept, err := os.ReadFile(FileIn(dir).Path())
	if err != nil || strings.Contains(string(kept), "disk") {
		t.Errorf("%v; a data directory has\n%s", err, kept)
	}
	all, digest := s.Newer(nil)
	since, _, _ := s.Since(0)
	for _, e := range slices.Concat(all, since) {
		if strings.Contains(string(e.Body), "disk") {
			t.Errorf("%s travels as %s", e.Name, e.Body)
		}
		if sum := sha256.Sum256(e.Body); e.Body != nil && e.Stamp().Sum != binary.LittleEndian.Uint64(sum[:])|1 {
			t.Errorf("the sum of %s is of another body", e.Name)
		}
	}
	other := NewStore("b")
	copyAll(t, other, s)
	again, _ := keptIn(t, dir)
	for _, has := range []*Store{other, again} {
		if set := shown(has.Rules()); has.Summary().Digest != digest || strings.Count(set, `"durability":"disk"`) != 2 || set != shown(s.Rules()) {
			t.Errorf("in force:\n%s", set)
		}
	}
}

// The sums of what a file said are kept, and compared by the next version. If that had others, it
// would take each entity for changed in the file, and undo what was changed by API.
func TestSumsOfTextsStay(t *testing.T) {
	_, text := released(t)
	if sum := newConfigured(parsed(t, text)).file; sum != 0x7276ab17a1c2b566 {
		t.Errorf("the sum of the released file is %#x now", sum)
	}
}
