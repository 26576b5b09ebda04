package match

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// directory holds the clients and the accounts of a Table, and finds the entry of a request, a key or a counter.
type directory struct {
	clients, accounts customers
	networks          networks // finds clients by address
	keys              hiding.Keys
	hiddenClients     int // how many clients have hidden names
}

// Identify makes c the customer of a request. [Table.Match] does that for the Customer of its Matches.
func (s *Table) Identify(req *limit.Request, c *customer.Customer) { s.dir.identify(req, c) }

func (d *directory) identify(req *limit.Request, c *customer.Customer) {
	c.Reset(req, d.keys.Namer, d.networks.prefix)
}

// Resolve gives an identified customer the account in its entry, unless it is resolved already.
func (s *Table) Resolve(c *customer.Customer) {
	if !c.IsResolved {
		s.dir.resolve(c)
	}
}

// CustomerOf returns the resolved customer of a request.
func (s *Table) CustomerOf(req *limit.Request) *customer.Customer {
	c := new(customer.Customer)
	s.Identify(req, c)
	s.Resolve(c)
	return c
}

// resolve returns the customer's entry under clients, or nil, and gives the customer the account in that entry.
func (d *directory) resolve(c *customer.Customer) (found *customerEntry) {
	if d.keys.Namer == nil && len(d.networks.lengths) == 0 && d.hiddenClients == 0 { // saves a call in most checks
		found = d.clients.table.Find(c.Key)
	} else {
		found, _ = d.findClient(c)
	}
	if found != nil && found.Account != "" {
		c.Account = found.Account
	}
	c.IsResolved = true
	return found
}

// findClient returns the customer's entry, or nil. If the entry is under another name of the key, it also returns that name.
func (d *directory) findClient(c *customer.Customer) (found *customerEntry, alias []byte) {
	if d.choosesAddressEntry(c) {
		return nil, nil
	}
	table := &d.clients.table
	if c.Secret && d.keys.Namer != nil { // it comes first: the entry is meant for those who say that the key is a secret
		found = table.Find(string(c.Hashed()))
		if found != nil {
			return found, c.Hashed()
		}
	}
	if d.hiddenClients > 0 {
		found = table.Find(string(c.Hidden()))
		if found != nil {
			c.HasHiddenEntry = true
			return found, c.Hidden()
		}
	}
	found = table.Find(c.Own())
	if found != nil {
		return found, nil
	}
	if !c.Secret && d.mayHaveHashedEntry(c.Key) {
		found = table.Find(string(c.Hashed()))
		if found != nil {
			return found, c.Hashed()
		}
	}
	if id, inNetwork := d.networks.find(c); inNetwork {
		found = table.Find(id)
	}
	return found, nil
}

// mayHaveHashedEntry reports whether to look for a client's entry under the hash of a key that the request does not
// mark as a secret. Such an entry applies too, because [hiding.Keys.Stored] cannot tell the two kinds of key apart.
func (d *directory) mayHaveHashedEntry(key string) bool {
	return d.keys.Namer != nil && d.clients.table.Len() > 0 && key != "" && !strings.HasPrefix(key, customer.HashedPrefix)
}

// ClientEntryOf returns the name of the client's entry that applies to a request, or "" if there is none.
func (s *Table) ClientEntryOf(req *limit.Request) string { return s.dir.clientEntry(req) }

func (d *directory) clientEntry(req *limit.Request) string {
	var c customer.Customer
	d.identify(req, &c)
	return d.entryName(&c)
}

// entryName returns the name of the customer's entry under clients, or "".
func (d *directory) entryName(c *customer.Customer) string {
	found, alias := d.findClient(c)
	switch {
	case found == nil || alias != nil:
		return string(alias)
	case d.clients.has(c.Own()):
		return c.Key
	}
	id, _ := d.networks.find(c)
	return id
}

// HasAccount reports whether an account has an entry.
func (s *Table) HasAccount(name string) bool { return s.dir.accounts.has(name) }

// clientNamed returns the entry of a client as a counter names it.
func (d *directory) clientNamed(name string, idsByHash map[string]string) entity {
	entry := d.clientEntry(&limit.Request{Key: name})
	if entry == "" {
		entry = idsByHash[name]
	}
	return d.clients.get(entry)
}

// entryOfCounter returns the entry of the client or account that a counter counts, or the zero entity.
func (d *directory) entryOfCounter(name counter.Name, idsByHash map[string]string) entity {
	p := name.Cut()
	if client := p.Value(counter.ByClient); client != "" {
		return d.clientNamed(client, idsByHash)
	}
	return d.accounts.get(p.Value(counter.ByAccount))
}

// customers returns the clients or the accounts.
func (d *directory) customers(kind schema.EntityKind) *customers {
	if kind == schema.AccountEntity {
		return &d.accounts
	}
	return &d.clients
}

// allCustomers yields the clients and the accounts, in no particular order.
func (d *directory) allCustomers(yield func(schema.EntityName, entity) bool) {
	for _, kind := range customerKinds {
		for name, e := range d.customers(kind).all {
			if !yield(schema.EntityName{Kind: kind, Name: name}, e) {
				return
			}
		}
	}
}

// HiddenEntry returns the id of the client's entry that a new entry with the given id would hide, or "". same
// reports whether the two ids name the same client: one is the hash of the other, or both are spellings of one
// address. Otherwise the hidden entry is that of a larger network.
//
// If id is a hash, HiddenEntry may hash every readable id.
func (s *Table) HiddenEntry(id string) (hidden string, same bool) {
	if network, ok := s.dir.networks.parse(id); ok {
		return s.dir.networks.around(network)
	}
	hidden = s.dir.clientBehind(id)
	return hidden, hidden != ""
}

// clientBehind returns the readable id of the client that has this hashed or hidden name, or "".
func (d *directory) clientBehind(name string) string {
	if !strings.HasPrefix(name, customer.HashedPrefix) {
		return ""
	}
	for id := range d.readableClients {
		if slices.Contains(d.keys.Aliases(id), name) {
			return id
		}
	}
	return ""
}

// readableClients yields the ids that are neither hashed nor hidden. By default there are none, and it visits no client.
func (d *directory) readableClients(yield func(string) bool) {
	if d.hiddenClients == d.clients.table.Len() {
		return
	}
	for id := range d.clients.table.Names() {
		if !strings.HasPrefix(id, customer.HashedPrefix) && !yield(id) {
			return
		}
	}
}
