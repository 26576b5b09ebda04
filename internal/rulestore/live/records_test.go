package live

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// A cluster has an id from its beginning on, which its nodes share and keep. Clusters that
// grow together have both.
func TestAClusterKeepsItsID(t *testing.T) {
	dir := t.TempDir()
	a, _ := keptIn(t, dir)
	if ids := a.Clusters(); len(ids) != 0 {
		t.Errorf("ids %q before it began", ids)
	}
	for range 2 {
		if _, err := a.Initialize(new(rules.Set), Birth{}); err != nil {
			t.Fatal(err)
		}
	}
	first := a.Clusters()
	if len(first) != 1 || len(first[0]) < 16 {
		t.Fatalf("ids %q", first)
	}
	e, _ := a.Get(rules.EntityName{Kind: clusterRecord, Name: first[0]})
	if record := map[string]any{}; json.Unmarshal(e.Body, &record) != nil || record["id"] != first[0] {
		t.Errorf("the record is %s", e.Body)
	}
	if again, _ := keptIn(t, dir); !slices.Equal(again.Clusters(), first) {
		t.Errorf("after a restart %q, want %q", again.Clusters(), first)
	}
	joined := NewStore("b")
	copyAll(t, joined, a)
	if _, err := joined.Initialize(new(rules.Set), Birth{}); err != nil || !slices.Equal(joined.Clusters(), first) {
		t.Errorf("a node that joined has %q, want %q; %v", joined.Clusters(), first, err)
	}
	other := NewStore("c")
	if _, err := other.Initialize(file(t, map[string]int{"free": 1}), Birth{}); err != nil {
		t.Fatal(err)
	}
	copyAll(t, a, other)
	copyAll(t, other, a)
	if both := a.Clusters(); len(both) != 2 || !slices.Contains(both, first[0]) || !slices.Equal(both, other.Clusters()) {
		t.Errorf("grown together: %q and %q", both, other.Clusters())
	}
}

// A node without rules begins the cluster; one with a rule file joins, and its rules become
// the cluster's.
func TestAClusterWithoutRulesTakesTheFirstOnes(t *testing.T) {
	a, b := NewStore("a"), NewStore("b")
	if done, err := a.Initialize(new(rules.Set), Birth{}); !done || err != nil || !a.Empty() {
		t.Fatal(done, err)
	}
	copyAll(t, b, a)
	if done, err := b.Initialize(file(t, map[string]int{"free": 1}), Birth{}); !done || err != nil {
		t.Fatal(done, err)
	}
	if copyAll(t, a, b); a.Empty() || !strings.Contains(shown(a.Rules()), "tier/free") || a.Summary().Version != 0 {
		t.Errorf("%+v\n%s", a.Summary(), shown(a.Rules()))
	}
}

// Nobody who asks for rules is shown a record, and none has an effect on requests.
func TestRecordsAreNotShown(t *testing.T) {
	s := NewStore("a")
	set := file(t, map[string]int{"free": 1})
	if _, err := s.Initialize(set, Birth{}); err != nil {
		t.Fatal(err)
	}
	if string(s.Rules().LimitsJSON()) != string(set.LimitsJSON()) {
		t.Errorf("%s", s.Rules().LimitsJSON())
	}
	for _, name := range []rules.EntityName{trackedRecord, fileRecord(tier("free"))} {
		if _, _, err := s.Put(name, limits(1), Precondition{}); err == nil {
			t.Errorf("%s was put", name)
		}
	}
}
