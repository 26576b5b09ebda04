package descriptor

import "github.com/ringlimit/ringlimit/internal/algorithm"

// isOpen reports whether the entry has a counter for each value that a request brings.
func (e *Entry) isOpen() bool {
	return !e.ShareThreshold && (e.Value == "" || e.IsPattern())
}

func (e *Entry) isHiddenNameOf(value string) bool {
	return e.isHidden() && e.Pair == Pair{Key: e.Key, Value: value}.Hashed(nil)
}

// DescriptorsWith returns the descriptors with a limit that one of a customer's values completes: those in which the
// domain spells out all other values. It leaves out descriptors that need further values from a request. valuesFor
// returns the values that the customer may have under a key.
func (d *Domain) DescriptorsWith(valuesFor func(key string) []string) (all [][]Pair) {
	for e := range d.Entries() {
		if e.Limit == nil || e.Limit.Unlimited {
			continue
		}
		for i, level := range e.trail {
			for _, value := range valuesFor(level.Key) {
				if pairs := d.complete(e, i, value); pairs != nil {
					all = append(all, pairs)
				}
			}
		}
	}
	return all
}

// complete returns the descriptor of an entry that has the value at the i-th level, or nil if there is no single one.
func (d *Domain) complete(e *Entry, i int, value string) []Pair {
	level := e.trail[i]
	isNamed := level.Value == value && (level == e || d.NamesClient(level.Pair))
	if !isNamed && !level.isOpen() && !level.isHiddenNameOf(value) {
		return nil
	}
	pairs := make([]Pair, len(e.trail))
	for k, other := range e.trail {
		if k != i && other.isOpen() {
			return nil
		}
		pairs[k] = other.Pair
	}
	pairs[i].Value = value
	if trail := d.Follow(pairs); len(trail) != len(pairs) || trail[len(trail)-1] != e {
		return nil
	}
	return pairs
}

// OwnValues returns the values of a descriptor that the domain does not spell out, such as the name of a user.
func (s *Status) OwnValues(pairs []Pair) (values []string) {
	for i, p := range pairs {
		if s.Entry == nil || s.Entry.trail[i].isOpen() {
			values = append(values, p.Value)
		}
	}
	return values
}

// SearchValues returns the values by which an operator may look for a descriptor: its own values, and the clients
// that the domain spells out.
func (s *Status) SearchValues(pairs []Pair) (values []string) {
	for i, p := range pairs {
		if s.Entry == nil || s.Entry.trail[i].isOpen() || p.Key == AddressKey || p.ClientKind() != "" {
			values = append(values, p.Value)
		}
	}
	return values
}

// RuleLike returns the rule of the entry that charges the same counters as an earlier rule of it, or nil.
func (e *Entry) RuleLike(earlier *algorithm.Rule) *algorithm.Rule {
	for l := e.Limit; l != nil && !l.Unlimited; l = l.byCalendar {
		if l.Rule.Algorithm == earlier.Algorithm && l.Rule.Calendar == earlier.Calendar && l.Rule.Window == earlier.Window {
			return l.Rule
		}
	}
	return nil
}

// EntryNamed returns the entry whose limit has a rule with this name, or nil.
func (d *Domain) EntryNamed(name string) *Entry { return d.byName()[name] }
