package match_test

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func ownRule(name string, limit int, scope string) []byte {
	return fmt.Appendf(nil, `{"rules":[{"name":%q,"algorithm":"fixed_window","limit":%d,"window":"1h"%s}]}`, name, limit, scope)
}

func TestTheCostOfAChangeIsBounded(t *testing.T) {
	allKinds := longtest.Size(false, true)
	inTier := []byte(`{"tier":"pro"}`)
	for kind, client := range map[string]func(i int) (string, []byte){
		"keys":        func(i int) (string, []byte) { return fmt.Sprint("c", i), inTier },
		"networks":    func(i int) (string, []byte) { return fmt.Sprintf("10.%d.%d.0/24", i/256, i%256), inTier },
		"one network": func(i int) (string, []byte) { return fmt.Sprintf("2001:db8::%x", i+1), inTier },
		"rules of their own": func(i int) (string, []byte) {
			return fmt.Sprint("c", i), ownRule(fmt.Sprint("r", i), i+1, `,"scope":"global"`)
		},
	} {
		if !allKinds && kind != "networks" {
			continue
		}
		const clients = 20_000
		all := map[EntityName][]byte{tierName("pro"): ownRule("all", 1, "")}
		for i := range clients {
			id, body := client(i)
			all[clientName(id)] = body
		}
		s, _ := new(Set).WithLenient(all)
		known, _ := client(7)
		fresh, body := client(clients)
		for _, changes := range []map[EntityName][]byte{
			{clientName(fresh): body}, {clientName(known): ownRule("other", 5, "")}, {clientName(known): nil}, {tierName("pro"): ownRule("all", 2, "")},
		} {
			bytes := allocatedBy(func() {
				next, _ := s.WithLenient(changes)
				diff.Sets(s, next)
			})
			if bytes > 10*clients { // any list of all clients takes more
				t.Errorf("%s: changing %v allocates %d bytes", kind, schema.SortedNames(maps.Keys(changes)), bytes)
			}
		}
	}
}

// A Set that was changed step by step is the Set that is built at once, and each step reports the
// warnings that it has brought.
func TestIndexesFollowChanges(t *testing.T) {
	longtest.Checks(t, 20)
	const global = `,"scope":"global"`
	ids := []string{"a", "b", "192.0.2.1", "ip:192.0.2.1", "192.0.2.1/32", "192.0.2.0/24", "ip:192.0.2.0/24", "192.0.2.9/24", "10.0.0.0/8", "ip:x"}
	tierBodies := [][]byte{nil, []byte(`{"rules":[]}`), ownRule("r", 1, ""), ownRule("r", 15, global)}
	clientBodies := append([][]byte{[]byte(`{"tier":"pro"}`), []byte(`{"tier":"free"}`), ownRule("r", 2, "")}, tierBodies...)
	regionBodies := [][]byte{nil, []byte(`{"eu":{"connect":["a:1"]},"us":{"connect":["b:1"]}}`)}
	rapid.Check(t, func(t *rapid.T) {
		s := new(Set)
		for range rapid.IntRange(1, 12).Draw(t, "steps") {
			changes := map[EntityName][]byte{}
			for range rapid.IntRange(1, 3).Draw(t, "changes") {
				switch rapid.IntRange(0, 5).Draw(t, "kind") {
				case 0:
					changes[EntityName{Kind: RegionsEntity, Name: RegionList}] = rapid.SampledFrom(regionBodies).Draw(t, "body")
				case 1:
					name := rapid.SampledFrom([]string{"pro", "free", "default", "Default"}).Draw(t, "tier")
					changes[tierName(name)] = rapid.SampledFrom(tierBodies).Draw(t, "body")
				default:
					changes[clientName(rapid.SampledFrom(ids).Draw(t, "id"))] = rapid.SampledFrom(clientBodies).Draw(t, "body")
				}
			}
			was, old := indexesOf(s), s.LinkWarnings()
			next, warnings := s.WithLenient(changes)
			want := slices.DeleteFunc(next.LinkWarnings(), func(w string) bool { return slices.Contains(old, w) })
			if !slices.Equal(warnings, want) {
				t.Fatalf("warnings %q, want %q", warnings, want)
			}
			all := map[EntityName][]byte{}
			for name, body := range next.Entities() {
				all[name] = body
			}
			atOnce, _ := new(Set).WithLenient(all)
			if indexesOf(next) != indexesOf(atOnce) || indexesOf(s) != was {
				t.Fatalf("step by step:\n%s\nat once:\n%s", indexesOf(next), indexesOf(atOnce))
			}
			s = next
		}
	})
}

func indexesOf(s *Set) string {
	var sample, entries []string
	for r := range s.SampleRules() {
		sample = append(sample, r.FullName())
	}
	slices.Sort(sample)
	for _, key := range []string{"ip:192.0.2.1", "ip:192.0.2.7", "ip:10.1.1.1"} {
		entries = append(entries, s.ClientEntryOf(&limit.Request{Key: key}))
	}
	return fmt.Sprint(sample, entries, s.LinkWarnings(), s.Indexes().PrefixLengths, s.Clients(""), slices.Sorted(s.ClientsOf("pro")),
		s.Indexes().GlobalRules, sharedProfiles(s), len(s.PlanKeys()))
}
