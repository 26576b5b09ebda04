package rules

import (
	"bytes"
	"iter"
	"slices"

	"github.com/ringlimit/ringlimit/limit"
)

// CounterCopies says which counters must be copied to other names, because `counter` was removed from a
// rule. Version 0.2.0 ignores [FormerCounter], so after a rollback it finds only the usage that the
// rule's own counters have.
//
// Deprecated: Nodes no longer make these copies, because they cannot be rolled back to version 0.2.0.
type CounterCopies struct {
	set     *Set
	tiers   []FormerCounter
	clients map[string][]FormerCounter // by the id of the client's entry, and by the hash of that id
}

// CounterCopies returns the copies that the Set needs, or nil if it needs none.
func (s *Set) CounterCopies() *CounterCopies {
	copies := &CounterCopies{set: s, tiers: toOwnCounters(s.former.ofTiers), clients: map[string][]FormerCounter{}}
	for id, all := range s.former.clients.All() {
		list := toOwnCounters(all)
		if len(list) == 0 {
			continue
		}
		copies.clients[id] = list
		if s.namer != nil {
			copies.clients[s.namer.Hash(id)] = list
		}
	}
	if len(copies.tiers) == 0 && len(copies.clients) == 0 {
		return nil
	}
	return copies
}

// toOwnCounters returns the FormerCounters of rules that have no `counter` now.
func toOwnCounters(list []FormerCounter) []FormerCounter {
	return slices.DeleteFunc(slices.Clone(list), func(f FormerCounter) bool { return isSharedPrefix(f.To) })
}

// Includes reports whether c makes every copy that other makes. Either may be nil.
func (c *CounterCopies) Includes(other *CounterCopies) bool {
	if c == nil || other == nil {
		return other == nil
	}
	for client, list := range other.clients {
		if !includesAll(c.clients[client], list) {
			return false
		}
	}
	return includesAll(c.tiers, other.tiers)
}

func includesAll(list, wanted []FormerCounter) bool {
	for _, w := range wanted {
		same := func(f FormerCounter) bool {
			return bytes.Equal(f.From, w.From) && bytes.Equal(f.To, w.To) && f.Until.Equal(w.Until)
		}
		if !slices.ContainsFunc(list, same) {
			return false
		}
	}
	return true
}

// Names yields the names to which a counter must be copied. A shared counter goes to every tier that has
// shared it, because the client's next check may name any of them.
func (c *CounterCopies) Names(counter []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		client, own := c.ofClient(counter)
		for _, list := range [][]FormerCounter{c.tiers, own} {
			for _, f := range list {
				values, found := bytes.CutPrefix(counter, prefixFor(client, f.From))
				if found && !yield(slices.Concat(prefixFor(client, f.To), values)) {
					return
				}
			}
		}
	}
}

// ofClient returns the client that a counter's name contains, and the FormerCounters of its own rules.
func (c *CounterCopies) ofClient(counter []byte) (client string, list []FormerCounter) {
	if len(c.clients) == 0 {
		return "", nil
	}
	client = clientOfCounter(counter)
	if of, _, _ := cutEntity(counter); of.Kind == ClientEntity {
		client = of.Name
	}
	if list, found := c.clients[client]; found {
		return client, list
	}
	return client, c.clients[c.set.clientEntry(&limit.Request{Key: client}, nil)] // the entry of a network
}
