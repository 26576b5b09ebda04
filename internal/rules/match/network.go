package match

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/collections/cowmap"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// networks finds clients whose id is an address or a network. Keys contain only a prefix of
// an IPv6 address, so an entry for a longer prefix applies to all addresses that share the
// prefix in the key.
type networks struct {
	prefix   customer.IPv6Prefix
	entries  cowmap.Map[netip.Prefix, networkEntries]
	lengths  []int                     // of the prefixes in entries, the longest first
	byLength shared[int, struct{}]     // counts those prefixes
	placed   map[string]schema.Problem // of unused entries, with their places in the file; by id
}

// networkEntries are the ids of the clients that name one network.
type networkEntries struct {
	winner string
	others *cowmap.Map[string, struct{}] // nil in nearly all
}

// unusedEntry is a client's entry that applies to no request: its id looks like a network but
// cannot be parsed, has quotes around it, or names a network that another entry is for. In
// a file that is only a warning, so that nodes start.
type unusedEntry struct {
	schema.Problem
	winner  string // the other entry, or ""
	network netip.Prefix
}

func newUnusedEntry(id, winner string, network netip.Prefix) unusedEntry {
	p := schema.Problem{File: schema.Label(schema.EntityName{Kind: schema.ClientEntity, Name: id}), Line: 1, Column: 1}
	if inQuotes(id) {
		p.Text = fmt.Sprintf("%.64q contains literal quotes; remove them", id)
	} else if winner == "" {
		p.Text = fmt.Sprintf("%.64q %s", address.CutKeyPrefix(id), schema.NotANetwork)
	} else {
		p.Text = fmt.Sprintf("is for %s, and so is the client %.64q; remove one of them", network, winner)
	}
	return unusedEntry{p, winner, network}
}

func (e unusedEntry) warning() string {
	if e.winner != "" {
		return e.String() + "; until then, the other client's entry applies"
	}
	return e.String()
}

// SetIPv6Prefix sets the length of the IPv6 prefix that the keys of requests contain, from 1 to 128.
func (ed Editor) SetIPv6Prefix(bits int) {
	ed.dir.networks = networks{prefix: customer.IPv6Prefix(bits)}
	for id := range ed.dir.clients.table.Names() {
		ed.dir.networks.add(ed.Edit, id)
	}
}

// precedes decides between two entries for one network. The first by name wins, so that all nodes
// agree. But ids that are spelled like the keys of requests come first, because a search finds those
// directly; an address may have two, with "ip:" and without.
func precedes(a, b string, p netip.Prefix) bool {
	if isKeyOf(a, p) != isKeyOf(b, p) {
		return isKeyOf(a, p)
	}
	return a < b
}

func isKeyOf(id string, p netip.Prefix) bool {
	return strings.TrimPrefix(id, address.KeyPrefix) == p.Addr().String()
}

// rivals returns a copy of the ids that do not win.
func (e networkEntries) rivals() *cowmap.Map[string, struct{}] {
	if e.others == nil {
		return new(cowmap.Map[string, struct{}])
	}
	others := *e.others
	return &others
}

// add notes a new client, if its id is a network.
func (n *networks) add(edit *cowmap.Edit, id string) {
	p, ok := n.parse(id)
	if !ok {
		return
	}
	e := n.entries.Get(p)
	if e.winner == "" {
		cowmap.Put(&n.entries, edit, p, networkEntries{winner: id})
		use(&n.byLength, edit, p.Bits(), struct{}{}, 1)
		n.listLengths()
		return
	}
	loser := id
	if precedes(id, e.winner, p) {
		e.winner, loser = id, e.winner
	}
	e.others = e.rivals()
	cowmap.Put(e.others, edit, loser, struct{}{})
	cowmap.Put(&n.entries, edit, p, e)
}

// remove undoes add.
func (n *networks) remove(edit *cowmap.Edit, id string) {
	p, ok := n.parse(id)
	if !ok {
		return
	}
	e := n.entries.Get(p)
	e.others = e.rivals()
	if e.others.Len() == 0 {
		cowmap.Delete(&n.entries, edit, p)
		use(&n.byLength, edit, p.Bits(), struct{}{}, -1)
		n.listLengths()
		return
	}
	if id == e.winner {
		e.winner = ""
		for other := range e.others.Keys() {
			if e.winner == "" || precedes(other, e.winner, p) {
				e.winner = other
			}
		}
		id = e.winner // it leaves the others
	}
	cowmap.Delete(e.others, edit, id)
	cowmap.Put(&n.entries, edit, p, e)
}

// listLengths updates lengths after one prefix was added or removed.
func (n *networks) listLengths() {
	if len(n.lengths) != n.byLength.Len() {
		n.lengths = slices.SortedFunc(n.byLength.Keys(), func(a, b int) int { return b - a })
	}
}

// unused reports whether the entry of an existing client applies to no request, and why.
func (n *networks) unused(id string) (entry unusedEntry, unused bool) {
	p, isNetwork := n.parse(id)
	winner := ""
	if isNetwork {
		winner = n.entries.Get(p).winner
		unused = winner != id && !isKeyOf(id, p)
	} else {
		p = netip.Prefix{}
		unused = address.CutKeyPrefix(id) != id || address.IsForeignNetwork(id) || inQuotes(id)
	}
	if !unused {
		return unusedEntry{}, false
	}
	entry = newUnusedEntry(id, winner, p)
	placed, ok := n.placed[id]
	if ok {
		entry.Problem = placed
	}
	return entry, true
}

// displaced returns the sorted ids that do not win the network of id, if id is its new winner or
// its former winner.
func (n *networks) displaced(before *networks, id string) []string {
	p, ok := n.parse(id)
	if !ok {
		return nil
	}
	was, is := before.entries.Get(p), n.entries.Get(p)
	if was.winner == is.winner || id != was.winner && id != is.winner {
		return nil
	}
	return slices.Sorted(is.rivals().Keys())
}

// parse parses the id of an entry as a network.
func (n *networks) parse(id string) (netip.Prefix, bool) {
	text := address.CutKeyPrefix(id)
	if !address.IsPossible(text) {
		return netip.Prefix{}, false
	}
	p, ok := address.ParsePrefix(text)
	return n.prefix.Widen(p), ok
}

// find returns the entry for the address in a customer's key, the smallest network first.
func (n *networks) find(c *customer.Customer) (id string, ok bool) {
	if len(n.lengths) == 0 {
		return "", false
	}
	addr, ok := c.KeyAddress()
	for _, length := range n.lengths {
		if !ok || length > addr.BitLen() {
			continue
		}
		p, _ := addr.Prefix(length)
		e := n.entries.Find(p)
		if e != nil {
			return e.winner, true
		}
	}
	return "", false
}

// inQuotes reports whether the id has quotes that the parser did not remove: typographic
// ones, or a second pair from a template.
func inQuotes(id string) bool {
	const quotes = "\"'\u201c\u201d\u201e\u2018\u2019"
	first, _ := utf8.DecodeRuneInString(id)
	last, size := utf8.DecodeLastRuneInString(id)
	return len(id) > size && strings.ContainsRune(quotes, first) && strings.ContainsRune(quotes, last)
}

// unusedProblems returns the problems of the unused entries among names, or of all if there are
// no names.
func (s *Table) unusedProblems(names []schema.EntityName) (problems []schema.Problem) {
	for name := range s.entities(schema.ClientEntity) {
		entry, unused := s.dir.networks.unused(name.Name)
		if unused && (len(names) == 0 || slices.Contains(names, name)) {
			problems = append(problems, entry.Problem)
		}
	}
	return problems
}

// around returns the entry of the smallest network that contains p, and whether that network is p itself.
func (n *networks) around(p netip.Prefix) (id string, same bool) {
	for _, bits := range n.lengths {
		if bits > p.Bits() {
			continue
		}
		winner := n.entries.Get(netip.PrefixFrom(p.Addr(), bits).Masked()).winner
		if winner != "" {
			return winner, bits == p.Bits()
		}
	}
	return "", false
}

// IPv6Prefix returns how many bits of an IPv6 address identify a client.
func (s *Table) IPv6Prefix() int { return s.dir.networks.prefix.Bits() }
