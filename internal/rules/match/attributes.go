package match

import (
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// CountedAttributes maps each attribute that a rule counts by to the name of one such rule. A rule with
// by: [account] counts by an attribute unless a client's entry names an account. The map is shared; do not change it.
func (s *Table) CountedAttributes() map[string]string {
	s.attributesOnce.Do(func() {
		s.attributes = map[string]string{}
		accountsInEntries := false
		for _, shared := range s.plans.All() { // far fewer than clients
			accountsInEntries = accountsInEntries || shared.value.hasAccount
		}
		for _, shared := range s.plans.All() {
			for _, r := range shared.value.rules {
				r.addAttributes(s.attributes, accountsInEntries)
			}
		}
	})
	return s.attributes
}

// addAttributes adds the attributes that the rule counts by. Of several rules, the first by name is kept.
func (r *rule) addAttributes(to map[string]string, accountsInEntries bool) {
	for _, d := range r.by {
		if d.Kind == schema.ByAccount && !accountsInEntries {
			d.Attribute = limit.AccountAttribute
		}
		if d.Attribute == "" || r.unlimited {
			continue
		}
		if other, ok := to[d.Attribute]; !ok || r.name < other {
			to[d.Attribute] = r.name
		}
	}
}
