package live

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
)

const overridable = `
tiers:
  default:
    - {name: day, algorithm: fixed_window, limit: 5, window: day}
    - {name: month, algorithm: fixed_window, limit: 5, window: month}
    - {name: team, by: [account], algorithm: fixed_window, limit: 5, window: month}
clients:
  listed: {tier: default, overrides: {month: {limit: 7}}}
  ended: {overrides: {day: {limit: 7, until: 2090-01-01}}}
`

func startOfYear(year int) time.Time { return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC) }

func storeWithOverrides(t *testing.T, node string) (*Store, *rules.Set) {
	t.Helper()
	set, err := rules.Parse("rules.yaml", []byte(overridable))
	if err != nil {
		t.Fatal(err)
	}
	s := NewStore(node)
	s.setOwnFile(set)
	if _, err := s.Initialize(set, Birth{}); err != nil {
		t.Fatal(err)
	}
	return s, set
}

func cleanUpAt(t *testing.T, s *Store, year int) {
	t.Helper()
	if _, _, err := s.Merge(s.endedOverrides(startOfYear(year))); err != nil {
		t.Fatal(err)
	}
}

func TestTheRulesMatchTheirFileOnceOverridesHaveEnded(t *testing.T) {
	s, file := storeWithOverrides(t, "a")
	const temporary = `{"limit":9,"until":"2091-01-01"}`
	put(t, s, client("new"), fmt.Appendf(nil, `{"overrides":{"day":%s}}`, temporary))
	put(t, s, client("listed"), fmt.Appendf(nil, `{"tier":"default","overrides":{"month":{"limit":7,"temporary":%s}}}`, temporary))
	put(t, s, client("ended"), fmt.Appendf(nil, `{"overrides":{"day":{"limit":7,"until":"2090-01-01"},"month":%s}}`, temporary))
	put(t, s, rules.EntityName{Kind: rules.AccountEntity, Name: "acme"}, fmt.Appendf(nil, `{"overrides":{"team":%s}}`, temporary))

	cleanUpAt(t, s, 2090)
	if changes := diff.Sets(file, s.Rules()); len(changes) < 4 {
		t.Errorf("overrides were removed before their end: %v", changes)
	}
	cleanUpAt(t, s, 2091)
	if changes := diff.Sets(file, s.Rules()); len(changes) > 0 {
		t.Errorf("the rules differ from the file: %v", changes)
	}
	if writes := s.endedOverrides(startOfYear(2092)); len(writes) > 0 {
		t.Errorf("there are more writes: %v", writes)
	}
}

func TestOnlyTheEndedOverrideIsRemoved(t *testing.T) {
	s, _ := storeWithOverrides(t, "a")
	const rest = `"account":"acme","billing_day":17,"overrides":{"day":{"limit":8,"until":"2099-01-01"}`
	want := put(t, s, client("c"), []byte(`{`+rest+`}}`)).Body
	put(t, s, client("c"), []byte(`{`+rest+`,"month":{"limit":9,"until":"2090-01-01"}}}`))
	cleanUpAt(t, s, 2090)
	if got, _ := s.Get(client("c")); !bytes.Equal(got.Body, want) {
		t.Errorf("got %s, want %s", got.Body, want)
	}
}

// The node that is cut off cleans up twice, and the other node writes only once.
func TestACleanUpNeverUndoesAChangeOnAnotherNode(t *testing.T) {
	a, _ := storeWithOverrides(t, "a")
	put(t, a, client("c"), []byte(`{"overrides":{"day":{"limit":9,"until":"2090-01-01"},"month":{"limit":9,"until":"2091-01-01"}}}`))
	away := NewStore("z")
	copyAll(t, away, a)
	want := put(t, a, client("c"), []byte(`{"tier":"default"}`)).Body
	cleanUpAt(t, away, 2090)
	cleanUpAt(t, away, 2091)
	if _, exists := away.Get(client("c")); exists {
		t.Error("the entry was not deleted")
	}
	copyAll(t, a, away)
	copyAll(t, away, a)
	for _, s := range []*Store{a, away} {
		if got, _ := s.Get(client("c")); !bytes.Equal(got.Body, want) {
			t.Errorf("%s has %s", s.node, got.Body)
		}
	}
}

func TestAClockThatJumpsAheadDeletesNothing(t *testing.T) {
	s, _ := storeWithOverrides(t, "a")
	put(t, s, client("c"), []byte(`{"overrides":{"day":{"limit":9,"until":"2090-01-02"}}}`))
	start := startOfYear(2090)
	for elapsed, want := range map[time.Duration]int{time.Hour: 0, 24 * time.Hour: 1} {
		if writes := s.endedOverrides(newSteadyClock(start).read(startOfYear(2091), elapsed)); len(writes) != want {
			t.Errorf("after %v, the writes are %v", elapsed, writes)
		}
	}
}
