package live

import (
	"fmt"
	"maps"
	"sort"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/text/phrase"
	"github.com/ringlimit/ringlimit/membership"
)

// lingering is how long the rules of a node still count after it has gone, or has lost its rule
// file. Who restarts is back by then. Without this, the nodes that are left would agree whenever
// the others restart, and an old replica among them would take new rules back.
const lingering = 60 * time.Second

// votes tell whether all nodes of the cluster bring the same configured rules. They are the
// latest word of each name, as this node has heard it. The caller says what time it is.
type votes struct {
	since    time.Time                    // this node has heard who goes since then
	met      bool                         // there have been others
	expected map[membership.NodeID]bool   // nodes from before the start that it has not heard of yet
	present  map[string]membership.Member // by id and boot
	past     map[membership.NodeID]past   // by name
}

// past is the last rules of a node that brings none any more.
type past struct {
	file  uint64
	until time.Time
}

// newVotes are those of a node that starts, and remembers the expected ones from its last run.
func newVotes(now time.Time, expected []membership.NodeID) *votes {
	v := &votes{since: now, present: map[string]membership.Member{}, past: map[membership.NodeID]past{}}
	if len(expected) > 0 {
		v.expected = map[membership.NodeID]bool{}
	}
	for _, id := range expected {
		v.expected[id] = true
	}
	return v
}

// hear takes the members that there are now, this node included.
func (v *votes) hear(now time.Time, members []membership.Member) {
	if !v.met && len(members) > 1 {
		v.met, v.since = true, now
	}
	before := v.present
	v.present = make(map[string]membership.Member, len(members))
	for _, m := range members {
		v.present[string(m.ID)+" "+m.Boot.String()] = m
	}
	for key, m := range before {
		if !brings(v.present[key]) && brings(m) {
			v.past[m.Name()] = past{m.Rules.File, now}
		}
	}
	for _, m := range members {
		delete(v.expected, m.Name())
		if brings(m) { // perhaps in another run
			delete(v.past, m.Name())
		}
	}
	maps.DeleteFunc(v.past, func(_ membership.NodeID, p past) bool { return now.Sub(p.until) >= lingering })
}

// brings says whether there is such a member, and it has a say in which rules are applied.
func brings(m membership.Member) bool {
	return m.ID != "" && m.Rules.File != membership.NoRuleFile && m.Rules.File != membership.BrokenRuleFile
}

// objection is why a node keeps configured rules from being applied.
type objection struct {
	by  membership.NodeID
	why string
}

// against are the objections to applying the rules of self. There are none if all nodes bring
// them.
func (v *votes) against(now time.Time, self membership.Member) (all []objection) {
	for _, m := range v.present {
		if brings(m) && m.Rules.File != self.Rules.File {
			all = append(all, objection{m.ID, "has different rules"})
		}
	}
	for name, p := range v.past {
		if p.file != self.Rules.File {
			all = append(all, objection{name, "had different rules less than a minute ago"})
		}
	}
	if len(all) == 0 && !v.complete(now, self) {
		all = append(all, objection{self.ID, "started less than a minute ago and may not have discovered all nodes"})
	}
	sort.Slice(all, func(i, j int) bool { return all[i].by < all[j].by })
	return all
}

// complete says whether this node knows of everybody who may have a say: it has listened for
// long enough, or has run for longer than the others and heard of all that it remembers.
func (v *votes) complete(now time.Time, self membership.Member) bool {
	return now.Sub(v.since) >= lingering || v.expected != nil && len(v.expected) == 0 && !v.hasOlder(self)
}

func (v *votes) hasOlder(self membership.Member) bool {
	for _, m := range v.present {
		if m.Boot < self.Boot {
			return true
		}
	}
	return false
}

// turn is how many members that bring the same rules have run for longer than self, and so may
// apply them first. If all did at once, each would have to fetch what the others wrote.
func (v *votes) turn(self membership.Member) (n int) {
	for _, m := range v.present {
		if m.Rules.File == self.Rules.File && m.Boot < self.Boot {
			n++
		}
	}
	return n
}

// even says whether all members say that they have the rules with this digest. A member says so
// together with what it brings. So nobody has changed its rule file, and written what changed
// in it, without this node having heard of the file.
func (v *votes) even(digest uint64) bool {
	for _, m := range v.present {
		if m.Rules.Digest != digest {
			return false
		}
	}
	return true
}

// maxNamed is how many objections a line of the log has.
const maxNamed = 5

func listed(all []objection) string {
	lines := each.Map(all, func(o objection) string { return fmt.Sprintf("%s %s", o.by, o.why) })
	return strings.Join(phrase.FirstFew(lines, maxNamed), "; ")
}
