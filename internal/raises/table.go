package raises

import (
	"encoding/json"
	"iter"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/collections/timeline"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// Table holds raises, including those that have ended. It is immutable, and nil if there are none. A changed
// copy shares its memory with the original, so the cost of a change does not depend on how many raises there are.
type Table struct {
	byName cowmap.Map[string, *raise] // by the Name of their entities

	byClient, byAccount, byIP raiseIndex
	forEveryone               raiseIndex // by the name of the limit in code
	hashed, hidden            int        // how many raises name their client in that form
	ends                      timeline.Timeline
}

// raiseIndex has lists that are sorted by entityName, so that all nodes apply several raises in the same order.
type raiseIndex = cowmap.Map[string, []*raise]

// With returns a copy with some raises changed. The map has the results of [schema.Raise.Entity]. A body that is nil
// or cannot be read removes the raise.
func (t *Table) With(changes map[schema.EntityName][]byte) *Table {
	var next Table
	if t != nil {
		next = *t
	}
	edit := new(cowmap.Edit)
	for name, body := range changes {
		next.remove(edit, name.Name)
		var r schema.Raise
		if json.Unmarshal(body, &r) == nil && !r.Until.IsZero() {
			next.add(edit, name.Name, newRaise(r))
		}
	}
	if next.byName.Len() == 0 {
		return nil
	}
	return &next
}

// add adds a new raise under a name that the table does not have.
func (t *Table) add(edit *cowmap.Edit, name string, r *raise) {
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
func (t *Table) remove(edit *cowmap.Edit, name string) {
	r := t.named(name)
	if r == nil {
		return
	}
	cowmap.Delete(&t.byName, edit, name)
	index, key := t.placeOf(r)
	list := slices.DeleteFunc(slices.Clone(index.Get(key)), func(other *raise) bool { return other == r })
	cowmap.PutIf(len(list) > 0, index, edit, key, list)
	t.ends = t.ends.Remove(r.Until, 0)
	t.countSpelling(r.Client, -1)
}

// placeOf returns where requests find a raise.
func (t *Table) placeOf(r *raise) (index *raiseIndex, key string) {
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

func (t *Table) countSpelling(client string, change int) {
	if strings.HasPrefix(client, customer.HashedPrefix) {
		t.hashed += change
	}
	t.hidden += change * customer.CountHidden(client)
}

// named returns the raise whose entity has this name, or nil.
func (t *Table) named(name string) *raise {
	if t == nil {
		return nil
	}
	return t.byName.Get(name)
}

// Get returns the raise whose entity has this name. The raise may have ended.
func (t *Table) Get(name string) (schema.Raise, bool) {
	r := t.named(name)
	if r == nil {
		return schema.Raise{}, false
	}
	return r.Raise, true
}

// All yields the raises and the names of their entities, in no particular order. Some may have ended.
func (t *Table) All() iter.Seq2[schema.EntityName, schema.Raise] {
	return func(yield func(schema.EntityName, schema.Raise) bool) {
		if t == nil {
			return
		}
		for name, r := range t.byName.All() {
			if !yield(schema.EntityName{Kind: schema.RaiseEntity, Name: name}, r.Raise) {
				return
			}
		}
	}
}

// Any reports whether there are raises, even if they have ended.
func (t *Table) Any() bool { return t != nil }

// Ends returns when the raises end.
func (t *Table) Ends() (ends timeline.Timeline) {
	if t != nil {
		ends = t.ends
	}
	return ends
}
