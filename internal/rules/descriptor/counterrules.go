package descriptor

import (
	"bytes"
	"encoding/hex"
	"iter"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// CounterHash returns the hash in the name of a descriptor's counter, in hexadecimal. It returns false
// for any other counter.
func CounterHash(name []byte) (string, bool) {
	hash, found := bytes.CutPrefix(name, []byte{0, 0})
	if !found || len(name) != len(counterName{}) {
		return "", false
	}
	return hex.EncodeToString(hash), true
}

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
