package lists

import (
	"net/netip"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// The list exempt does not apply to Envoy's calls. Envoy may take any value from a header, even remote_address, and a
// call does not say whether it has. A visitor who forges a value to match a ban only denies its own request.

// A DescriptorBan is an entry of blocked that denies a call of Envoy.
type DescriptorBan struct {
	Listing
	Client limit.Request // describes the client that the entry matches
}

// DescriptorBan returns a ban of one of the clients in a call's descriptors, whether or not they match a limit. The
// call's domain may be nil. The search overwrites the Customer of m.
func (s Lists) DescriptorBan(domain *descriptor.Domain, call *descriptor.Request, now time.Time, m *match.Matches) (ban DescriptorBan, banned bool) {
	q := descriptorSearch{lists: s, domain: domain, now: now, matches: m, from: sourceOfCall(call)}
	if !q.bansCall(call) {
		return DescriptorBan{}, false
	}
	return q.ban, true
}

// sourceOfCall returns the IP address of a call's client, or the zero Addr if no descriptor has the whole address.
func sourceOfCall(call *descriptor.Request) netip.Addr {
	for i := range call.Descriptors {
		for _, p := range call.Descriptors[i].Pairs {
			if !p.IsAddress() {
				continue
			}
			network, ok := address.ParsePrefix(p.Value)
			if ok && network.IsSingleIP() {
				return network.Addr()
			}
		}
	}
	return netip.Addr{}
}

// descriptorSearch is the state of one search for a call's ban. Its methods set ban when they report true.
type descriptorSearch struct {
	lists   Lists
	domain  *descriptor.Domain
	now     time.Time
	matches *match.Matches
	from    netip.Addr
	ban     DescriptorBan
}

func (q *descriptorSearch) bansCall(call *descriptor.Request) bool {
	if q.bans(q.requestFrom(q.from)) {
		return true
	}
	for i := range call.Descriptors {
		d := &call.Descriptors[i]
		for k, p := range d.Pairs {
			if q.domain.NamesClient(p) && q.bansPair(p) && q.domain.IsBannable(d, k) { // last, because it allocates
				return true
			}
		}
	}
	return false
}

func (q *descriptorSearch) bansPair(p descriptor.Pair) bool {
	if p.Key == descriptor.NetworkKey { // as a key, a network would match the ban of any address in it
		return !q.from.IsValid() && q.bansNetwork(p.Value)
	}
	if p.IsAccount() {
		req := q.requestFrom(q.from)
		req.Attributes = map[string]string{limit.AccountAttribute: p.Value}
		return q.bans(req)
	}
	if !p.IsAddress() && address.IsPossible(p.Value) { // from a header such as X-Real-IP
		addr, ok := address.Parse(p.Value)
		if ok && q.bans(q.requestFrom(addr)) {
			return true
		}
	}
	req := q.requestFrom(q.from)
	req.Key = keytext.Fit(p.Value)
	req.Secret = true
	req.Readable = !p.IsCredential()
	if q.bans(req) {
		return true
	}
	token, isBearer := strings.CutPrefix(p.Value, descriptor.BearerPrefix)
	if !isBearer || !p.IsCredential() {
		return false
	}
	req.Key = keytext.Fit(token)
	return q.bans(req)
}

// bansNetwork looks for the ban of a client of whom only a network is known. Unless the network is one visitor's, a ban
// must cover all of it, or the ban would deny the client's neighbors.
func (q *descriptorSearch) bansNetwork(value string) bool {
	network, ok := address.ParsePrefix(value)
	if !ok {
		return false
	}
	req := limit.Request{Client: network.String()}
	if q.domain.IsOneVisitor(value, network) {
		return q.bans(req)
	}
	l := q.lists.list(schema.BlockedEntity)
	q.lists.Rules.Identify(&req, &q.matches.Customer)
	_, rt := q.matches.Buffers()
	around := search{lists: q.lists, customer: &q.matches.Customer, blocked: true, now: q.now, route: rt}
	if l.byNetwork.table != nil {
		for _, listed := range l.byNetwork.table.Supernets(network) {
			around.try(l, listed.entries)
		}
	}
	if l.table.rows != nil {
		for _, listed := range l.table.index().byNetwork.Supernets(network) {
			around.tryRow(l, listed.row)
		}
	}
	return q.accept(around.found, req)
}

func (q *descriptorSearch) requestFrom(addr netip.Addr) limit.Request {
	return limit.Request{IP: q.lists.prefix().KeyPart(addr), FullIP: addr}
}

func (q *descriptorSearch) bans(req limit.Request) bool {
	q.lists.Rules.Identify(&req, &q.matches.Customer)
	return q.accept(q.lists.searchList(schema.BlockedEntity, &req, q.now, q.matches), req)
}

func (q *descriptorSearch) accept(found hit, client limit.Request) bool {
	if found.exists() {
		q.ban = DescriptorBan{Listing{schema.BlockedEntity, q.lists.blocked.entryOf(found)}, client}
	}
	return found.exists()
}
