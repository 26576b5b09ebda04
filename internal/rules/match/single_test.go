package match_test

import (
	"errors"
	"net/netip"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

// The shortcut for entities with a single rule finds the same limits as the full search.
func TestLawSingleRuleAsSearched(t *testing.T) {
	var asked model
	asked.ask()
	sole, beside := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		m := drawModel(t, asked)
		most := rapid.SampledFrom([]int{1, 1, 1, 2, 7})
		for _, lists := range []map[string][]modelRule{m.tiers, m.clients} {
			for _, name := range []string{"free", "default", "other", "a"} {
				if list := lists[name]; len(list) > 0 {
					lists[name] = list[:min(len(list), most.Draw(t, "rules at most"))]
				}
			}
		}
		s := m.parse(t)
		all := edited(s, Editor.DropSingleShortcut)
		for range 12 {
			req := drawRequest(t)
			var got, want Matches
			if err := s.Match(&req, &got); err != nil {
				t.Fatal(err)
			}
			if err := all.Match(&req, &want); err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(got.Winners, want.Winners) {
				t.Fatalf("%+v in\n%s\nhas the limits %+v, searched for %+v", req, s.LimitsJSON(), got.Winners, want.Winners)
			}
			n := s.SingleEntities(&req)
			sole, beside = sole+min(n, 1), beside+n/2
		}
	})
	if sole == 0 || beside == 0 {
		t.Errorf("%d requests met a sole rule, %d two of them", sole, beside)
	}
}

func TestOneLimitPerKeyAsSearched(t *testing.T) {
	const rule = "name: r, algorithm: token_bucket, limit: 5, window: 1s"
	ip := netip.MustParseAddr("192.0.2.1")
	requests := []limit.Request{{Key: "a"}, {Key: "b", IP: ip, Claimed: true}, {Key: "longer", Route: "GET /x", IP: ip}}
	for text, shortcut := range map[string]bool{
		"tiers: {default: [{" + rule + "}]}":               true,
		"tiers: {default: [{" + rule + ", shadow: true}]}": true,
		"tiers: {default: [{" + rule + ", by: [ip]}]}":     false,
		"tiers: {default: [{" + rule + ", counter: c}]}":   true,
		"tiers: {default: [{name: r, unlimited: true}]}":   false,

		"{tiers: {default: [{" + rule + "}], pro: [{" + rule + "}]}, clients: {a: {tier: pro}}}": false,
	} {
		s, err := Parse("rules.yaml", []byte(text))
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if s.HasOneLimitPerKey() != shortcut {
			t.Errorf("%s: shortcut is %v, want %v", text, !shortcut, shortcut)
		}
		var got, want Matches
		for _, req := range requests {
			if err := errors.Join(s.Match(&req, &got), s.Search(&req, &want)); err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(got.Winners, want.Winners) {
				t.Errorf("%s: %+v has the limits %+v, want %+v", text, req, got.Winners, want.Winners)
			}
		}
	}
}
