package rules

import (
	"bytes"
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/base/cowmap"
	"github.com/ringlimit/ringlimit/internal/base/requests"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
)

// FormerCounter records that a rule's counters have got new names, because its `counter` was added,
// changed or removed. Until the usage under the former names has expired, a request that is charged
// under a new name is charged under the former name too, whichever tier it is in. So nobody gets a
// fresh quota, and no counter has to move.
type FormerCounter struct {
	// From and To are the stems of the former and the new names; see [counter.Stem].
	From  []byte    `json:"from"`
	To    []byte    `json:"to"`
	Until time.Time `json:"until"`
	// Since is when checks began to charge both names. It is zero if that is unknown.
	Since time.Time `json:"since,omitzero"`
}

// formerCounters holds the FormerCounters of a Set.
type formerCounters struct {
	tiers   map[string][]FormerCounter
	ofTiers []FormerCounter // all values of tiers, sorted by tier
	clients cowmap.Map[string, []FormerCounter]

	history cowmap.Map[EntityName, []FormerCounter] // also those that have ended; see [Set.WithCounterHistory]
}

func (f *formerCounters) any() bool { return len(f.ofTiers)+f.clients.Len() > 0 }

func (f *formerCounters) of(name EntityName) []FormerCounter {
	if name.Kind == ClientEntity {
		return f.clients.Get(name.Name)
	}
	return f.tiers[name.Name]
}

// hasFormerName reports whether a tier's counter is charged as the former name of another counter.
func (f *formerCounters) hasFormerName(name counter.Name) bool {
	return slices.ContainsFunc(f.ofTiers, func(c FormerCounter) bool { return bytes.HasPrefix(name, c.From) })
}

// newNames yields the names that have replaced a counter's name. It visits every client that has
// FormerCounters, because a name does not always lead to the client's entry.
func (f *formerCounters) newNames(name counter.Name) iter.Seq[counter.Name] {
	return func(yield func(counter.Name) bool) {
		if !f.any() {
			return
		}
		stem, client, values := name.Split()
		client = cmp.Or(client, "any") // the clients' own rules are found by name and ID alone
		visit := func(list []FormerCounter) bool {
			for _, c := range list {
				if string(c.From) == stem && !yield(append(counter.AppendStem(nil, c.To, client), values...)) {
					return false
				}
			}
			return true
		}
		if !visit(f.ofTiers) {
			return
		}
		for _, list := range f.clients.All() {
			if !visit(list) {
				return
			}
		}
	}
}

// WithFormerCounters returns a copy of the Set in which some tiers and clients have other
// FormerCounters, or none. Sets derived from the result by With keep them. A Set does not look at the
// time, so the caller removes those that have expired.
func (s *Set) WithFormerCounters(changes map[EntityName][]FormerCounter) *Set {
	next := s.clone()
	f := &next.former
	f.tiers = cloneMap(f.tiers)
	for name, list := range changes {
		switch {
		case name.Kind == TierEntity && len(list) > 0:
			f.tiers[name.Name] = s.withSharedQuotas(list)
		case name.Kind == TierEntity:
			delete(f.tiers, name.Name)
		case len(list) > 0:
			cowmap.Put(&f.clients, next.edit, name.Name, list)
		default:
			cowmap.Delete(&f.clients, next.edit, name.Name)
		}
	}
	f.ofTiers = nil
	for _, tier := range slices.Sorted(maps.Keys(f.tiers)) {
		f.ofTiers = append(f.ofTiers, f.tiers[tier]...)
	}
	next.link()
	return next
}

// FormerCountersAfter returns the FormerCounters that a tier or client must have once next replaces s
// at the time now. They include those that have ended. It returns false if they stay as they are.
func (s *Set) FormerCountersAfter(name EntityName, next *Set, now time.Time) (list []FormerCounter, changed bool) {
	was, is := s.get(name), next.get(name)
	if !s.sharing && !next.sharing || !was.exists() || !is.exists() {
		return nil, false
	}
	earlier := slices.Clone(s.former.of(name))
	ofTiers := slices.Clone(s.former.ofTiers)
	var moved []FormerCounter
	for i, r := range is.rules {
		k := slices.IndexFunc(was.rules, func(old *rule) bool { return old.rulePart == r.rulePart })
		if k < 0 || r.unlimited {
			continue
		}
		from, to := was.stemOf(was.rules[k]), is.stemOf(r)
		before, after := &was.limits[k], &is.limits[i]
		lastsLonger := len(earlier)+len(ofTiers) > 0 && (lifetime(after) > lifetime(before) || after.MovesWindow(before))
		if from == to && !lastsLonger {
			continue
		}
		longest := max(s.longestLifetime(before), next.longestLifetime(after))
		until := now.Add(longest + spreadTime).Truncate(time.Second).UTC()
		if lastsLonger {
			prolong(ofTiers, from, until)
			changed = prolong(earlier, from, until) || changed
		}
		if from != to {
			moved = append(moved, FormerCounter{From: []byte(from), To: []byte(to), Since: now.Truncate(time.Second).UTC(), Until: until})
			changed = true
		}
	}
	if !changed {
		return nil, false
	}
	return withHistory(afterMoves(earlier, ofTiers, moved), s.former.history.Get(name), now), true
}

// prolong keeps the former counters that lead to a stem at least until the given time. It reports whether
// that changed the list.
func prolong(list []FormerCounter, stem string, until time.Time) (changed bool) {
	for i := range list {
		if string(list[i].To) == stem && list[i].Until.Before(until) {
			list[i].Until = until
			changed = true
		}
	}
	return changed
}

// afterMoves returns the FormerCounters of a tier or client whose rules have moved to new names. earlier is
// its previous list, and ofTiers has the previous lists of all tiers.
//
// A client that changed tiers under a shared counter may have most of its usage in a former counter of its
// earlier tier. So a rule that leaves a shared counter takes along the former counters of all tiers, and
// leaves its own for the rules that stay.
func afterMoves(earlier, ofTiers, moved []FormerCounter) (list []FormerCounter) {
	for _, f := range earlier {
		left := slices.ContainsFunc(moved, func(m FormerCounter) bool { return bytes.Equal(m.From, f.To) })
		if !left || isSharedStem(f.To) {
			list = append(list, f)
		}
	}
	known := slices.Concat(earlier, ofTiers)
	for _, m := range moved {
		for _, f := range known {
			if bytes.Equal(f.To, m.From) && !bytes.Equal(f.From, m.To) {
				f.To = m.To
				f.Since = m.Since
				list = addOrProlong(list, f)
			}
		}
		list = addOrProlong(list, m)
	}
	return list
}

// addOrProlong adds f to the list. If the list has the same names already, it keeps the later end.
func addOrProlong(list []FormerCounter, f FormerCounter) []FormerCounter {
	i := slices.IndexFunc(list, f.hasNamesOf)
	if i < 0 {
		return append(list, f)
	}
	if list[i].Until.Before(f.Until) {
		list[i].Until = f.Until
	}
	return list
}

// isSharedStem reports whether the From or To of a FormerCounter belongs to a `counter`.
func isSharedStem(stem counter.Name) bool {
	p := stem.Cut()
	return p.IsShared()
}

// spreadTime allows for nodes that get a change late, and for clocks that differ.
const spreadTime = time.Minute

// longestLifetime returns how long a charge or a block can affect the verdicts of a rule, including the
// versions that overrides make of it. It visits every client if any has overrides.
func (s *Set) longestLifetime(r *algorithm.Rule) time.Duration {
	longest := lifetime(r)
	if block := r.Block(); block != nil {
		longest = max(longest, block.Window)
	}
	if r.Tier == "" || !s.HasOverrides() {
		return longest
	}
	for _, e := range s.allCustomers {
		if e.hasTerms && e.terms.overrideOf(r.Name) != nil {
			longest = max(longest, lifetime(s.versionOf(e.terms, r)))
		}
	}
	return longest
}

// lifetime returns how long a charge can affect the rule's verdicts.
func lifetime(r *algorithm.Rule) time.Duration {
	const longestDay = 25 * time.Hour
	switch {
	case r.Algorithm == limit.Concurrency:
		return requests.MaxHoldTTL
	case r.Calendar == limit.CalendarDay:
		return longestDay
	case r.Calendar == limit.CalendarWeek:
		return 6*24*time.Hour + longestDay
	case r.Calendar != limit.NoCalendar: // a month or a year may have one day more than its cycle
		return r.Cycle() + longestDay
	case r.Algorithm == limit.SlidingWindowCounter:
		return 2 * r.Window
	case r.Limit > 0 && r.Capacity() > r.Limit: // a bucket that takes several windows to refill
		return time.Duration(float64(r.Window) * float64(r.Capacity()) / float64(r.Limit))
	}
	return r.Window
}

// addFormerCounters adds the winners under their former names, up to the most limits that one request
// may have. The names of the client and of its tier come first.
func (q *search) addFormerCounters(s *Set, hashed []byte) {
	current := len(q.m.Winners)
	if s.former.clients.Len() > 0 {
		q.addFormer(current, s.former.clients.Get(s.clientEntry(q.req, hashed)))
	}
	if len(s.former.ofTiers) == 0 {
		return
	}
	for i := range current {
		q.addFormer(current, s.former.tiers[q.m.Winners[i].Rule.Tier])
	}
	q.addFormer(current, s.former.ofTiers)
}

// addFormer adds the former names that the list has for the first n winners.
func (q *search) addFormer(n int, list []FormerCounter) {
	m := q.m
	for i := range list {
		for k := 0; k < n && len(m.Winners) < limit.MaxLimits; k++ {
			start := len(m.counterNames)
			m.counterNames = appendStem(q, m.counterNames, list[i].To)
			values, found := bytes.CutPrefix(m.Winners[k].Counter, m.counterNames[start:])
			m.counterNames = m.counterNames[:start]
			if !found {
				continue
			}
			m.counterNames = append(appendStem(q, m.counterNames, list[i].From), values...)
			counter := slices.Clip(m.counterNames[start:])
			if indexOfCounter(m.Winners, counter) < 0 {
				m.Winners = append(m.Winners, Winner{Rule: m.Winners[k].Rule, Counter: counter, Hashed: true, Former: true, Weight: m.Winners[k].Weight, ofAccount: m.Winners[k].ofAccount})
			}
		}
	}
}
