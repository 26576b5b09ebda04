package rules

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"
)

// searched returns the Set without the shortcut for entities with a single rule.
func searched(s *Set) *Set {
	c := s.clone()
	for name, e := range s.entities(TierEntity, ClientEntity) {
		p := *e.plan
		p.single, e.plan = false, &p
		if name.Kind == ClientEntity {
			c.clients.Put(c.edit, name.Name, e)
		} else {
			c.tiers[name.Name] = e
		}
	}
	c.link()
	return c
}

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
		all := searched(s)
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
			client, tier, standard, _ := s.lookup(&req, nil, new([2]entity))
			n := 0
			for _, e := range []*entity{client, tier, standard} {
				if e != nil && e.single {
					n++
				}
			}
			sole, beside = sole+min(n, 1), beside+n/2
		}
	})
	if sole == 0 || beside == 0 {
		t.Errorf("%d requests met a sole rule, %d two of them", sole, beside)
	}
}
