package descriptor

import (
	"net/netip"
	"slices"
	"strings"
)

// The keys under which Envoy sends a client's IP address, and a network that contains the address.
const (
	AddressKey = "remote_address"
	NetworkKey = "masked_remote_address"
)

// BearerPrefix comes before the key in the value of an Authorization header.
const BearerPrefix = "Bearer "

// widestVisitor is the prefix length of the largest IPv6 network that providers give to one customer.
const widestVisitor = 48

// The protocol does not say which values are clients, and a domain's tree has the same shape for user=root as for
// plan=free. The last word of a key tells them apart.
var (
	accountWords = []string{"account", "tenant", "org", "organization", "organisation", "company", "workspace"}
	clientWords  = append([]string{"user", "client", "customer", "email"}, accountWords...)
	groupWords   = []string{
		"plan", "tier", "path", "route", "method", "host", "authority", "agent", "country", "region", "model", "backend", "cluster",
		"generic_key", "header_match", "query_match", ModelKey, HoldKey,
	}
)

// lastWord returns the word with which a key such as X-User-ID or userName ends, or "" if it is none of these words.
func lastWord(key string, words []string) string {
	key = strings.ToLower(key)
	key = strings.TrimSuffix(key, "id")
	key = strings.TrimSuffix(key, "name")
	key = strings.TrimRight(key, "-_.")
	for _, word := range words {
		if strings.HasSuffix(key, word) {
			return word
		}
	}
	return ""
}

// ClientKind returns the kind of client that the pair's key names, such as "user" or "org". It returns "" if the key
// does not tell.
func (p Pair) ClientKind() string { return lastWord(p.Key, clientWords) }

// IsAccount reports whether the pair's key names an account, such as an organization. A user may have the same ID.
func (p Pair) IsAccount() bool { return lastWord(p.Key, accountWords) != "" }

// hasClientKey reports whether the key alone shows that the value is a client.
func (p Pair) hasClientKey() bool { return p.IsAddress() || p.IsCredential() || p.ClientKind() != "" }

// IsAddress reports whether the pair has the client's IP address or network.
func (p Pair) IsAddress() bool { return p.Key == AddressKey || p.Key == NetworkKey }

// keyUse says which values a domain expects for a key.
type keyUse struct {
	isOpen  bool // an entry has a counter for each value that the domain does not spell out
	written map[string]bool
}

func (d *Domain) indexKeys() map[string]*keyUse {
	index := map[string]*keyUse{}
	for e := range d.Entries() {
		use := index[e.Key]
		if use == nil {
			use = &keyUse{written: map[string]bool{}}
			index[e.Key] = use
		}
		if e.isOpen() {
			use.isOpen = true
		} else {
			use.written[e.Value] = true
		}
	}
	return index
}

// useOf returns nil if the domain is nil, or has no entry with the key.
func (d *Domain) useOf(key string) *keyUse {
	if d == nil {
		return nil
	}
	return d.byKey()[key]
}

// HasKey reports whether any entry of the domain has the key. d may be nil.
func (d *Domain) HasKey(key string) bool { return d.useOf(key) != nil }

// NamesClient reports whether a pair's value stands for a client, and not for a plan, a route or another group. If
// the key does not tell, the value must come from the request: the domain neither spells it out, nor has only a
// fixed choice of values for the key. d may be nil.
func (d *Domain) NamesClient(p Pair) bool {
	switch {
	case p.Value == "" || lastWord(p.Key, groupWords) != "":
		return false
	case p.hasClientKey():
		return true
	}
	use := d.useOf(p.Key)
	return use == nil || use.isOpen && !use.written[p.Value]
}

// NarrowestClient returns the pair that names a descriptor's client most narrowly, such as the user in an organization. A
// key goes before an account, and both go before an address. The result is the zero Pair if the descriptor names no client.
func (d *Domain) NarrowestClient(pairs []Pair) (client Pair) {
	for _, p := range pairs {
		hasKey := client.Key != "" && !client.IsAddress()
		isWider := p.IsAddress() || p.IsAccount() && !client.IsAccount()
		if d.NamesClient(p) && (!isWider || !hasKey) {
			client = p
		}
	}
	return client
}

// IsBannable reports whether a ban applies to the i-th pair of a descriptor, given that the pair [Domain.NamesClient].
// If the key does not tell that the value is a client, a limit must count that value separately. d may be nil.
func (d *Domain) IsBannable(of *Descriptor, i int) bool {
	switch {
	case of.Pairs[i].hasClientKey():
		return true
	case d == nil:
		return false
	case of.Override != nil:
		return true
	}
	trail := d.Follow(of.Pairs)
	if len(trail) != len(of.Pairs) {
		return false
	}
	counted := trail[len(trail)-1].Limit
	return counted != nil && !counted.Unlimited && trail[i].isOpen()
}

// IsOneVisitor reports whether a value of NetworkKey stands for one visitor. An IPv6 visitor may have any address in
// its network. A larger network, or one that the domain spells out, is a group of clients. d may be nil.
func (d *Domain) IsOneVisitor(value string, network netip.Prefix) bool {
	if network.IsSingleIP() {
		return true
	}
	use := d.useOf(NetworkKey)
	isWritten := use != nil && use.written[value]
	return network.Addr().Is6() && network.Bits() >= widestVisitor && !isWritten
}

// ObeysBans reports whether a ban can deny the request. A call that settles a hold, or only refunds, belongs to a
// request that was allowed earlier.
func (r *Request) ObeysBans() bool {
	takes := slices.ContainsFunc(r.Descriptors, func(d Descriptor) bool { return !d.Negative })
	return takes && len(r.Settlements()) == 0
}
