package descriptor

import (
	"iter"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// StoredRules yields each rule under which an owner may keep a counter of the domain, with the rule that
// limits such a counter. The two differ for a counter that is overdrawn.
func (d *Domain) StoredRules() iter.Seq2[*algorithm.Rule, *algorithm.Rule] {
	return func(yield func(stored, limiting *algorithm.Rule) bool) {
		for e := range d.Entries() {
			for l := e.Limit; l != nil && !l.Unlimited; l = l.byCalendar {
				if !yield(l.Rule, l.Rule) || l.unbounded != nil && !yield(l.unbounded, l.Rule) {
					return
				}
			}
		}
	}
}
