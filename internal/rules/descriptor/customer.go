package descriptor

import "github.com/ringlimit/ringlimit/internal/algorithm"

// OverrideName is the name of the rule of a limit that a request brings; see [Descriptor].Override.
const OverrideName = overrideName

// isOpen reports whether the entry has a counter for each value that a request brings.
func (e *Entry) isOpen() bool {
	return !e.ShareThreshold && (e.Value == "" || e.IsPattern())
}

func (e *Entry) isHiddenNameOf(value string) bool {
	return e.isHidden() && e.Pair == Pair{Key: e.Key, Value: value}.Hashed(nil)
}

// DescriptorsWith returns the descriptors with a limit that a customer's value completes: those in which the domain
// spells out all other values. It leaves out descriptors that need further values from a request.
func (d *Domain) DescriptorsWith(value string) (all [][]Pair) {
	for e := range d.Entries() {
		if e.Limit == nil || e.Limit.Unlimited {
			continue
		}
		pairs := make([]Pair, len(e.trail))
		open := 0
		for i, level := range e.trail {
			pairs[i] = level.Pair
			if level.isOpen() || level.isHiddenNameOf(value) {
				pairs[i].Value = value
				open++
			}
		}
		isNamed := open == 0 && e.Value == value
		if open != 1 && !isNamed {
			continue
		}
		if trail := d.Follow(pairs); len(trail) == len(pairs) && trail[len(trail)-1] == e {
			all = append(all, pairs)
		}
	}
	return all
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
