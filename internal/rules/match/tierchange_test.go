package match_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// drawSpelledRule returns a rule as people write it: with defaults left out or spelled out, and sometimes with a mistake.
func drawSpelledRule(t *rapid.T) []byte {
	oneOf := func(label string, choices ...string) string { return rapid.SampledFrom(choices).Draw(t, label) }
	return fmt.Appendf(nil, `{%s%s%s%s}`,
		drawRuleName(t),
		oneOf("pattern", `"route_pattern":"/a",`, `"route_pattern":"/A",`, `"route_pattern":"GET /api/r1/{id}",`, `"route_pattern":"/b/",`,
			`"route_pattern":"/c{.format}",`, `"route_pattern":"*",`, `"route_pattern":"send",`, ``, ``,
			`"route_pattern":"/{x}/r0/y",`, `"route_pattern":"/d/:id",`, `"route_pattern":"GET|PURGE /e",`),
		oneOf("limit", `"algorithm":"sliding_window","limit":100,"window":"1h"`, `"algorithm":"Sliding-Window","limit":"7","window_s":3600`,
			`"algorithm":"token_bucket","limit":5,"window":"60 S"`, `"algorithm":"token_bucket","limit":0,"burst":3,"window":"1d"`,
			`"algorithm":"leaky_bucket","limit":5,"window":"1m"`, `"algorithm":"leaky_bucket","limit":5,"window":"2h","delay":false`,
			`"algorithm":"fixed_window","limit":1e3,"window":"month"`, `"algorithm":"fixed_window","limit":9,"window":"day","timezone":"utc"`,
			`"algorithm":"fixed_window","limit":9,"window":"1h","starts":"first_request"`, `"algorithm":"concurrency","limit":4`,
			`"algorithm":"sliding_window_counter","limit":3,"window":"1m"`, `"unlimited":true`),
		oneOf("more", ``, ``, ``, ``, ``, `,"counter":"r1"`, `,"counter":"ab"`, `,"by":"IP"`, `,"by":["account"]`, `,"priority":1`,
			`,"always":"yes"`, `,"shadow":true`, `,"block_for":"60m"`, `,"scope":"global"`, `,"durability":"disk"`, `,"estimate":2`,
			`,"count":"cost","on_failure":"deny","timezone":""`, `,"costs":{"name":2,"/b/x":3,"/a":1}`))
}

func drawRuleName(t *rapid.T) string {
	names := []string{"", "r0", "r1", "r2", "r3", "a", "b", "c", "paid", "a-by-address", `<"\>`, `,{"name":"`}
	name := rapid.SampledFrom(names).Draw(t, "name")
	if name == "" {
		return ""
	}
	return fmt.Sprintf(`"name":%q,`, name)
}

// drawTierRequest returns a PUT request that sets, adds, removes, renames or moves a rule of the current body.
func drawTierRequest(t *rapid.T, current []byte) []byte {
	all := schema.SplitTier(current)
	if len(all) == 0 || rapid.Bool().Draw(t, "single rule") {
		return drawSpelledRule(t)
	}
	at := rapid.IntRange(0, len(all)-1).Draw(t, "at")
	switch rapid.SampledFrom([]string{"insert", "replace", "remove", "rename", "move"}).Draw(t, "edit") {
	case "insert":
		all = slices.Insert(all, at, drawSpelledRule(t))
	case "replace":
		all[at] = drawSpelledRule(t)
	case "remove":
		all = slices.Delete(all, at, at+1)
	case "rename":
		var fields map[string]json.RawMessage
		if err := json.Unmarshal(all[at], &fields); err != nil {
			t.Fatal(err)
		}
		delete(fields, "name")
		all[at] = append([]byte("{"+drawRuleName(t)), schema.Encode(fields)[1:]...)
	case "move":
		all[0], all[at] = all[at], all[0]
	}
	return schema.JoinTier(all...)
}

// compiledTiers returns all that the tiers are compiled to, and the limits and counters of some requests.
func compiledTiers(s *Set) (parts []any) {
	for _, tier := range s.Tiers() {
		e := s.Compiled(tierName(tier))
		parts = append(parts, e.Key, e.Rules, e.Limits, e.Origin)
	}
	for _, tier := range s.Tiers() {
		var m Matches
		err := s.MatchAll(&limit.Request{Key: "k", Tier: tier, Route: "GET /A", IP: netip.IPv6Loopback()}, &m)
		parts = append(parts, err, m.Winners)
	}
	return append(parts, s.Indexes().SharedRules, s.Indexes().GlobalDigest, s.Warnings())
}

func TestTierChangesEqualAFullCompile(t *testing.T) {
	longtest.Checks(t, 30)
	rapid.Check(t, func(t *rapid.T) {
		set, empty := tierOfRoutes(t, 4), new(Set)
		if rapid.Bool().Draw(t, "ignore case") {
			set, empty = set.IgnoringPathCase(), empty.IgnoringPathCase()
		}
		for range 12 {
			name := EntityName{Kind: TierEntity, Name: rapid.SampledFrom([]string{DefaultTier, DefaultTier, "paid", "new"}).Draw(t, "tier")}
			current, _ := set.Entity(name)
			request := drawTierRequest(t, current)
			got, err := WithTierChange(set, name.Name, request, current)
			body, wantErr := ParseTierBody(name.Name, request, current)
			if !reflect.DeepEqual(err, wantErr) {
				t.Fatalf("%s: the error is %v, want %v", request, err, wantErr)
			}
			if err != nil {
				continue
			}
			bodies := maps.Collect(set.Entities())
			bodies[name] = body
			want, _ := empty.WithLenient(bodies)
			if !reflect.DeepEqual(compiledTiers(got), compiledTiers(want)) {
				t.Fatalf("%s is compiled differently from %s", request, body)
			}
			changes := diff.Entity(name, set, got)
			if current != nil && !slices.Equal(changes, diff.Bodies(name, current, body)) {
				t.Fatalf("%s: the changes are %v", request, changes)
			}
			set = got
		}
	})
}

// tierRequests returns PUT requests for a tierOfRoutes.
func tierRequests(set *Set) map[string]string {
	current, _ := set.Entity(editedTier)
	return map[string]string{
		"add":    routeRule(len(set.PatternsOf(DefaultTier)), 100),
		"rename": strings.Replace(string(current), `"r0"`, `"first"`, 1),
		"remove": string(schema.JoinTier(schema.SplitTier(current)[1:]...)),
	}
}

func TestAChangeReadsTheTierOnce(t *testing.T) {
	set := tierOfRoutes(t, 200)
	current, _ := set.Entity(editedTier)
	once := testing.AllocsPerRun(1, func() { new(Set).WithLenient(map[EntityName][]byte{editedTier: current}) })
	for edit, request := range tierRequests(set) {
		allocations := testing.AllocsPerRun(1, func() {
			changed, _ := putRule(set, request)
			diff.Entity(editedTier, set, changed)
		})
		if allocations > 1.1*once {
			t.Errorf("%s takes %v allocations, and compiling the tier %v", edit, allocations, once)
		}
	}
}

func BenchmarkChangeTier(b *testing.B) {
	set := tierOfRoutes(b, 950)
	for edit, request := range tierRequests(set) {
		b.Run(edit, func(b *testing.B) {
			for b.Loop() {
				if _, err := putRule(set, request); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
