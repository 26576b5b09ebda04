// Package renames keeps the usage of counters whose names change, because a rule's `counter` was edited or because an
// earlier release named them differently.
package renames

import (
	"bytes"
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// Former records that a rule's counters have got new names, because its `counter` was added,
// changed or removed. Until the usage under the former names has expired, a request that is charged
// under a new name is charged under the former name too, whichever tier it is in. So nobody gets a
// fresh quota, and no counter has to move.
type Former struct {
	// From and To are the stems of the former and the new names; see [counter.Stem].
	From  []byte    `json:"from"`
	To    []byte    `json:"to"`
	Until time.Time `json:"until"`
	// Since is when checks began to charge both names. It is zero if that is unknown.
	Since time.Time `json:"since,omitzero"`
}

// Table holds the former names of all tiers and clients. The zero Table is empty.
type Table struct {
	tiers   map[string][]Former
	ofTiers []Former // all values of tiers, sorted by tier
	clients cowmap.Map[string, []Former]

	history cowmap.Map[schema.EntityName, []Former] // also those that have ended; see [Renames.WithHistory]
}

// Renames reads a Table together with the tiers that it belongs to.
type Renames struct {
	*Table
	Tiers interface {
		// SharedCounters returns the counters that a tier's rules share with others.
		SharedCounters(tier string) []*counter.Shared
	}
}

// Any reports whether checks charge any former name.
func (f *Table) Any() bool { return len(f.ofTiers) > 0 || f.AnyOfClients() }

// AnyOfClients reports whether any client has former names.
func (f *Table) AnyOfClients() bool { return f.clients.Len() > 0 }

// OfTiers returns the former names of all tiers.
func (f *Table) OfTiers() []Former { return f.ofTiers }

// Of returns the former names of a tier or client.
func (f *Table) Of(name schema.EntityName) []Former {
	if name.Kind == schema.ClientEntity {
		return f.clients.Get(name.Name)
	}
	return f.tiers[name.Name]
}

// hasFormerName reports whether a tier's counter is charged as the former name of another counter.
func (f *Table) hasFormerName(name counter.Name) bool {
	return slices.ContainsFunc(f.ofTiers, func(c Former) bool { return bytes.HasPrefix(name, c.From) })
}

// NewNames yields the names that have replaced a counter's name. It visits every client that has
// former names, because a name does not always lead to the client's entry.
func (f *Table) NewNames(name counter.Name) iter.Seq[counter.Name] {
	return func(yield func(counter.Name) bool) {
		if !f.Any() {
			return
		}
		stem, client, values := name.Split()
		client = cmp.Or(client, "any") // the clients' own rules are found by name and ID alone
		visit := func(list []Former) bool {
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

// With returns a copy of the Table in which some tiers and clients have other former names, or none. A Table does not
// look at the time, so the caller removes those that have expired.
func (s Renames) With(changes map[schema.EntityName][]Former) Table {
	f := *s.Table
	edit := new(cowmap.Edit)
	f.tiers = map[string][]Former{}
	maps.Copy(f.tiers, s.tiers)
	for name, list := range changes {
		switch {
		case name.Kind == schema.TierEntity && len(list) > 0:
			f.tiers[name.Name] = s.withSharedQuotas(list)
		case name.Kind == schema.TierEntity:
			delete(f.tiers, name.Name)
		default:
			cowmap.PutIf(len(list) > 0, &f.clients, edit, name.Name, list)
		}
	}
	f.ofTiers = nil
	for _, tier := range slices.Sorted(maps.Keys(f.tiers)) {
		f.ofTiers = append(f.ofTiers, f.tiers[tier]...)
	}
	return f
}

// An Edit is the change of one rule that keeps its name, its algorithm and its `by`.
type Edit struct {
	From, To      string // the stems of its counters
	Before, After *algorithm.Rule
}

// After returns the former names that a tier or client must have once its rules are edited at the time now. They
// include those that have ended. It returns false if they stay as they are. longest returns the greatest [Lifetime] of
// any customer's version of an edited rule.
func (f *Table) After(name schema.EntityName, edits []Edit, now time.Time, longest func(Edit) time.Duration) (list []Former, changed bool) {
	earlier := slices.Clone(f.Of(name))
	ofTiers := slices.Clone(f.ofTiers)
	var moved []Former
	for _, e := range edits {
		lastsLonger := len(earlier)+len(ofTiers) > 0 && (Lifetime(e.After) > Lifetime(e.Before) || e.After.MovesWindow(e.Before))
		if e.From == e.To && !lastsLonger {
			continue
		}
		until := now.Add(longest(e) + spreadTime).Truncate(time.Second).UTC()
		if lastsLonger {
			prolong(ofTiers, e.From, until)
			changed = prolong(earlier, e.From, until) || changed
		}
		if e.From != e.To {
			moved = append(moved, Former{From: []byte(e.From), To: []byte(e.To), Since: now.Truncate(time.Second).UTC(), Until: until})
			changed = true
		}
	}
	if !changed {
		return nil, false
	}
	return withHistory(afterMoves(earlier, ofTiers, moved), f.history.Get(name), now), true
}

// prolong keeps the former counters that lead to a stem at least until the given time. It reports whether
// that changed the list.
func prolong(list []Former, stem string, until time.Time) (changed bool) {
	for i := range list {
		if string(list[i].To) == stem && list[i].Until.Before(until) {
			list[i].Until = until
			changed = true
		}
	}
	return changed
}

// afterMoves returns the former names of a tier or client whose rules have moved to new names. earlier is
// its previous list, and ofTiers has the previous lists of all tiers.
//
// A client that changed tiers under a shared counter may have most of its usage in a former counter of its
// earlier tier. So a rule that leaves a shared counter takes along the former counters of all tiers, and
// leaves its own for the rules that stay.
func afterMoves(earlier, ofTiers, moved []Former) (list []Former) {
	for _, f := range earlier {
		left := slices.ContainsFunc(moved, func(m Former) bool { return bytes.Equal(m.From, f.To) })
		if to := counter.Name(f.To).Cut(); !left || to.IsShared() {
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
func addOrProlong(list []Former, f Former) []Former {
	i := slices.IndexFunc(list, f.hasNamesOf)
	if i < 0 {
		return append(list, f)
	}
	if list[i].Until.Before(f.Until) {
		list[i].Until = f.Until
	}
	return list
}

// spreadTime allows for nodes that get a change late, and for clocks that differ.
const spreadTime = time.Minute

// Lifetime returns how long a charge can affect the rule's verdicts.
func Lifetime(r *algorithm.Rule) time.Duration {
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
