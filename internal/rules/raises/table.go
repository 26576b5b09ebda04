package rules

import (
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/base/cowmap"
	"github.com/ringlimit/ringlimit/internal/base/keyname"
	"github.com/ringlimit/ringlimit/internal/rules/timeline"
)

// raiseTable holds the raises of a Set, including those that have ended. It is immutable once a Set has it. A changed
// copy shares its memory with the original, so the cost of a change does not depend on how many raises there are.
type raiseTable struct {
	byName cowmap.Map[string, *raise] // by the Name of their entities

	byClient, byAccount, byIP raiseIndex
	forEveryone               raiseIndex // by the name of the limit in code
	hashed, hidden            int        // how many raises name their client in that form
	ends                      timeline.Timeline
}

// raiseIndex has lists that are sorted by entityName, so that all nodes apply several raises in the same order.
type raiseIndex = cowmap.Map[string, []*raise]

// add adds a new raise under a name that the table does not have.
func (t *raiseTable) add(edit *cowmap.Edit, name string, r *raise) {
	r.entityName = name
	cowmap.Put(&t.byName, edit, name, r)
	index, key := t.placeOf(r)
	list := append(slices.Clone(index.Get(key)), r)
	slices.SortFunc(list, func(a, b *raise) int { return strings.Compare(a.entityName, b.entityName) })
	cowmap.Put(index, edit, key, list)
	t.ends = t.ends.Add(r.Until, 0)
	t.countSpelling(r.Client, 1)
}

// remove removes a raise if the table has it.
func (t *raiseTable) remove(edit *cowmap.Edit, name string) {
	r := t.named(name)
	if r == nil {
		return
	}
	cowmap.Delete(&t.byName, edit, name)
	index, key := t.placeOf(r)
	list := slices.DeleteFunc(slices.Clone(index.Get(key)), func(other *raise) bool { return other == r })
	if len(list) == 0 {
		cowmap.Delete(index, edit, key)
	} else {
		cowmap.Put(index, edit, key, list)
	}
	t.ends = t.ends.Remove(r.Until, 0)
	t.countSpelling(r.Client, -1)
}

// placeOf returns where requests find a raise.
func (t *raiseTable) placeOf(r *raise) (index *raiseIndex, key string) {
	switch {
	case r.Everyone:
		return &t.forEveryone, r.Rule
	case r.subject == ofAccount:
		return &t.byAccount, r.Account
	case r.subject == ofIP:
		addr, _ := address.Parse(r.IP)
		return &t.byIP, string(addr.AsSlice())
	}
	return &t.byClient, r.Client
}

func (t *raiseTable) countSpelling(client string, change int) {
	if strings.HasPrefix(client, HashedPrefix) {
		t.hashed += change
	}
	if keyname.IsHidden(client) {
		t.hidden += change
	}
}

// named returns the raise whose entity has this name, or nil. The table may be nil.
func (t *raiseTable) named(name string) *raise {
	if t == nil {
		return nil
	}
	return t.byName.Get(name)
}

// all yields the raises and the names of their entities. The table may be nil.
func (t *raiseTable) all(yield func(string, *raise) bool) {
	if t != nil {
		t.byName.All()(yield)
	}
}

// around returns the period between two ends of raises that has the given time. The table may be nil.
func (t *raiseTable) around(now time.Time) (period endings) {
	if t != nil {
		period.passed, period.next = t.ends.Around(now)
	}
	return period
}
