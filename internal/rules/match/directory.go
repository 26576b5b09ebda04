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

// findClient returns the entry of the request's client, or nil. If the entry is under another name of the key, it also
// returns that name. hashed is the hash of a secret key, and nil for any other key.
func (d *directory) findClient(req *limit.Request, hashed []byte, names *customer.KeyNames) (found *customerEntry, alias []byte) {
	if d.choosesAddressEntry(req) {
		return nil, nil
	}
	table := &d.clients.table
	if hashed != nil { // it comes first: the entry is meant for those who say that the key is a secret
		if found = table.Find(string(hashed)); found != nil {
			return found, hashed
		}
	}
	if d.hiddenClients > 0 {
		alias = names.Hidden(req.Key)
		found = table.Find(string(alias))
		names.HasHiddenEntry = found != nil
		if found != nil {
			return found, alias
		}
	}
	if found = table.Find(names.Own(req)); found != nil {
		return found, nil
	}
	if hashed == nil && d.mayHaveHashedEntry(req.Key) {
		alias = names.Hashed(d.keys.Namer, req.Key)
		if found = table.Find(string(alias)); found != nil {
			return found, alias
		}
	}
	if id, inNetwork := d.networks.find(req); inNetwork {
		found = table.Find(id)
	}
	return found, nil
}

// mayHaveHashedEntry reports whether to look for a client's entry under the hash of a key that the request does not
// mark as a secret. Such an entry applies too, because [hiding.Keys.Stored] cannot tell the two kinds of key apart.
func (d *directory) mayHaveHashedEntry(key string) bool {
	return d.keys.Namer != nil && d.clients.table.Len() > 0 && key != "" && !strings.HasPrefix(key, customer.HashedPrefix)
}

// clientEntry returns the id of the entry that findClient finds, or "".
func (d *directory) clientEntry(req *limit.Request, hashed []byte) string {
	var names customer.KeyNames
	found, alias := d.findClient(req, hashed, &names)
	switch {
	case found == nil || alias != nil:
		return string(alias)
	case d.clients.has(names.Own(req)):
		return req.Key
	}
	id, _ := d.networks.find(req)
	return id
}

// FindAccount returns the account in the entry of the request's client, or else the one in its attributes, or "".
func (s *Table) FindAccount(req limit.Request, hashed []byte, names *customer.KeyNames) string {
	client, _ := s.dir.findClient(&req, hashed, names)
	return accountOfEntry(&req, client)
}

// HasAccount reports whether an account has an entry.
func (s *Table) HasAccount(name string) bool { return s.dir.accounts.has(name) }

// clientNamed returns the entry of a client as a counter names it.
func (d *directory) clientNamed(name string, idsByHash map[string]string) entity {
	entry := d.clientEntry(&limit.Request{Key: name}, nil)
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
