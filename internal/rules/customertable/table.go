// Package customertable stores the clients or the accounts of a set of rules.
//
// Most customers differ only in their names, and most keys only in the account that they belong to. So a customer
// is stored as a name, an account and a pointer to a [Profile], which has everything else and is shared.
//
// As in package cowmap, and for the same reason, the operations that change a Table are functions.
package customertable

import (
	"iter"

	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
)

// Profile is what customers with equal entries share. R is the type of their compiled rules. It is immutable.
type Profile[R any] struct {
	Rules R
	// Tier is the name of the customers' tier, or "".
	Tier string
	// Key is equal for profiles that can replace each other. A profile with an empty Key is never shared.
	Key string
}

// Entry is one customer.
type Entry[R any] struct {
	*Profile[R]
	// Account is the account that a client belongs to, or "".
	Account string
}

// Table holds customers by name. It is copied by assignment, like a [cowmap.Map]. The zero Table is empty.
type Table[R any] struct {
	entries  cowmap.Map[string, Entry[R]]
	profiles cowmap.Map[string, sharedProfile[R]] // by Key
	perTier  cowmap.Map[string, int]              // the number of customers
}

type sharedProfile[R any] struct {
	profile *Profile[R]
	users   int
}

// Len returns the number of customers.
func (t *Table[R]) Len() int { return t.entries.Len() }

// Find returns a customer's entry, or nil. Do not change the entry.
func (t *Table[R]) Find(name string) *Entry[R] { return t.entries.Find(name) }

// All yields the customers in no particular order.
func (t *Table[R]) All() iter.Seq2[string, Entry[R]] { return t.entries.All() }

// Names yields the names of the customers in no particular order.
func (t *Table[R]) Names() iter.Seq[string] { return t.entries.Keys() }

// Shared returns the profile with this key, or nil if no customer has it.
func (t *Table[R]) Shared(key string) *Profile[R] { return t.profiles.Get(key).profile }

// SharedKeys yields the keys of the profiles that [Table.Shared] can find.
func (t *Table[R]) SharedKeys() iter.Seq[string] { return t.profiles.Keys() }

// InTier returns the number of customers in a tier. The tier "" has the customers without a tier.
func (t *Table[R]) InTier(tier string) int { return t.perTier.Get(tier) }

// Tiers yields the tiers that have customers, in no particular order.
func (t *Table[R]) Tiers() iter.Seq[string] { return t.perTier.Keys() }

// NamesInTier yields the names of the customers in a tier, in no particular order. Unless the tier has none, it may
// visit every customer.
func (t *Table[R]) NamesInTier(tier string) iter.Seq[string] {
	return func(yield func(string) bool) {
		left := t.InTier(tier)
		for name, e := range t.All() {
			if left == 0 {
				return
			}
			if e.Tier != tier {
				continue
			}
			if !yield(name) {
				return
			}
			left--
		}
	}
}

// NamesByTier returns the names of the customers in each of the tiers, in no particular order. It visits each customer
// once at most, however many tiers there are.
func (t *Table[R]) NamesByTier(tiers []string) map[string][]string {
	byTier := map[string][]string{}
	for _, tier := range tiers {
		if count := t.InTier(tier); count > 0 {
			byTier[tier] = make([]string, 0, count)
		}
	}
	if len(byTier) == 0 {
		return nil
	}
	for name, e := range t.All() {
		if names, wanted := byTier[e.Tier]; wanted {
			byTier[e.Tier] = append(names, name)
		}
	}
	return byTier
}

// Put adds or replaces a customer. If the table has a profile with the same key, the customer gets that profile.
func Put[R any](t *Table[R], edit *cowmap.Edit, name string, e Entry[R]) {
	if old := t.Find(name); old != nil {
		addUsers(t, edit, old.Profile, -1)
	}
	if shared := t.Shared(e.Key); shared != nil {
		e.Profile = shared
	}
	addUsers(t, edit, e.Profile, 1)
	cowmap.Put(&t.entries, edit, name, e)
}

// Delete removes a customer if it is there.
func Delete[R any](t *Table[R], edit *cowmap.Edit, name string) {
	if old := t.Find(name); old != nil {
		addUsers(t, edit, old.Profile, -1)
		cowmap.Delete(&t.entries, edit, name)
	}
}

// addUsers changes the number of customers that have a profile. The profile is forgotten with the last of them.
func addUsers[R any](t *Table[R], edit *cowmap.Edit, p *Profile[R], n int) {
	inTier := t.InTier(p.Tier) + n
	cowmap.PutIf(inTier > 0, &t.perTier, edit, p.Tier, inTier)
	if p.Key == "" {
		return
	}
	users := t.profiles.Get(p.Key).users + n
	cowmap.PutIf(users > 0, &t.profiles, edit, p.Key, sharedProfile[R]{p, users})
}

// Changed yields the names of the customers that only one of two tables has, or whose entries differ. It is fast if
// one table is a copy of the other with few changes.
func Changed[R any](from, to *Table[R]) iter.Seq[string] {
	return cowmap.Changed(&from.entries, &to.entries, func(a, b Entry[R]) bool { return a == b })
}
