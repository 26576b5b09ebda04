package live

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

func TestFormerCountersReachOtherNodesSurviveRestartsAndExpire(t *testing.T) {
	expectNames := func(when string, s *Store, want int) {
		t.Helper()
		var m match.Matches
		if err := s.Rules().Match(&limit.Request{Key: "alice", Tier: "free"}, &m); err != nil || len(m.Winners) != want {
			t.Errorf("%s: charged under %d names, want %d; %v", when, len(m.Winners), want, err)
		}
	}
	dir, first, other, restarted := t.TempDir(), NewStore("a"), NewStore("b"), NewStore("a")
	if _, err := first.keepIn(dir); err != nil {
		t.Fatal(err)
	}
	put(t, first, tier("free"), limits(5))
	if e := put(t, first, tier("free"), []byte(withCounter)); e.Name != tier("free") {
		t.Errorf("Put returned %s", e.Name)
	}
	put(t, first, tier("pro"), limits(9))
	copyAll(t, other, first)
	if _, err := restarted.keepIn(dir); err != nil {
		t.Fatal(err)
	}
	for when, s := range map[string]*Store{"the writer": first, "another node": other, "after a restart": restarted} {
		s.expireFormerCounters(time.Now().Add(time.Minute))
		expectNames(when, s, 2)
		s.expireFormerCounters(time.Now().Add(3 * time.Minute))
		expectNames(when+", later", s, 1)
		var m match.Matches
		_ = s.Rules().Match(&limit.Request{Key: "alice", Tier: "free"}, &m)
		for years, want := range []bool{true, true, true, false} {
			s.expireFormerCounters(time.Now().AddDate(years, 0, 1))
			kin := s.Rules().Renames().History().Kinship(m.Winners[0].Counter, time.Time{}, time.Now())
			_, saved := s.withActiveCounterRecords()
			if kin.IsRenamed != want || (len(saved) > 0) != want {
				t.Errorf("%s, after %d years: billing knows %+v, and a backup has %q", when, years, kin, saved)
			}
		}
	}
}

func TestFormerCounterOfAMonthLastsAMonthAfterARestart(t *testing.T) {
	const body = `{"rules":[{"name":"monthly",%s"algorithm":"fixed_window","limit":7,"window":"month"}]}`
	const month = 31 * 24 * time.Hour
	for _, name := range []rules.EntityName{tier("default"), {Kind: rules.ClientEntity, Name: "alice"}} {
		dir, first, restarted := t.TempDir(), NewStore("a"), NewStore("a")
		if _, err := first.keepIn(dir); err != nil {
			t.Fatal(err)
		}
		put(t, first, name, fmt.Appendf(nil, body, ""))
		var before, after match.Matches
		_ = first.Rules().Match(&limit.Request{Key: "alice"}, &before)
		put(t, first, name, fmt.Appendf(nil, body, `"counter":"c",`))
		if _, err := restarted.keepIn(dir); err != nil {
			t.Fatal(err)
		}
		restarted.expireFormerCounters(time.Now().Add(month))
		_ = restarted.Rules().Match(&limit.Request{Key: "alice"}, &after)
		if len(after.Winners) != 2 || string(after.Winners[1].Counter) != string(before.Winners[0].Counter) {
			t.Errorf("%s: a month later, the limits are %+v", name, after.Winners)
		}
	}
}

// An edit of one tier can rename the quota of another, whose customers must keep their usage too.
func TestLawAQuotaKeepsItsCounterThroughEditsOfOtherTiers(t *testing.T) {
	const body = `{"rules":[{"name":"monthly",%s"algorithm":"fixed_window","limit":7,"window":"month"}]}`
	rapid.Check(t, func(t *rapid.T) {
		s := NewStore("a")
		if _, _, err := s.Put(tier("default"), fmt.Appendf(nil, body, ""), Precondition{}); err != nil {
			t.Fatal(err)
		}
		var charged []map[string]bool // the names of each earlier request
		for range 5 {
			for _, name := range s.Rules().Tiers() {
				var m match.Matches
				_ = s.Rules().Match(&limit.Request{Key: "alice", Tier: name}, &m)
				names := map[string]bool{}
				for _, w := range m.Winners {
					names[string(w.Counter)] = true
				}
				charged = append(charged, names)
			}
			isComplete := func(name string) bool {
				return !slices.ContainsFunc(charged, func(names map[string]bool) bool { return !names[name] })
			}
			if !slices.ContainsFunc(slices.Collect(maps.Keys(charged[0])), isComplete) {
				t.Fatalf("no counter has all requests: %v", charged)
			}
			name := tier(rapid.SampledFrom([]string{"free", "pro"}).Draw(t, "tier"))
			field := rapid.SampledFrom([]string{"", `"counter":"monthly",`, "delete"}).Draw(t, "edit")
			if field == "delete" {
				_, _, _ = s.Delete(name, Precondition{}) // it may not exist
				continue
			}
			if _, _, err := s.Put(name, fmt.Appendf(nil, body, field), Precondition{}); err != nil {
				t.Fatal(err)
			}
		}
	})
}
