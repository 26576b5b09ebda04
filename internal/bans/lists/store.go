package lists

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// clientOf returns a request's Client. A key that is an IPv6 network names a visitor in the same way.
func clientOf(req *limit.Request) string {
	if req.Client == "" && strings.Contains(req.Key, "::/") {
		return req.Key
	}
	return req.Client
}

// asClient returns the request as it would be with its Client as the key. For a ban, a Client that is an address or a
// network also tells where the request comes from, and is returned as from. A network must contain the request's IP, if
// there is one. Neither holds for an exemption, because visitors may choose their keys.
func asClient(req *limit.Request, kind schema.EntityKind) (own limit.Request, from netip.Prefix) {
	own = *req
	own.Key = clientOf(req)
	text, _, _ := strings.Cut(own.Key, "/")
	if kind != schema.BlockedEntity || !address.IsPossible(text) {
		return own, from
	}
	named, _ := address.ParsePrefix(own.Key)
	switch {
	case req.IP.IsValid() && isVisitorsNetwork(named) && (named.Contains(req.IP) || named.Contains(req.FullIP)):
		return own, named
	case req.IP.IsValid() || req.Claimed:
		return own, from
	}
	from = named
	own.IP = from.Addr()
	subnet := netip.PrefixFrom(own.IP, address.SubnetBits)
	if from.IsSingleIP() && own.IP.Is6() && subnet == subnet.Masked() {
		from = subnet
	}
	return own, from
}

// isVisitorsNetwork reports whether a store's client stands for a visitor who may have any address in the network.
// Libraries name IPv6 visitors in this way. A ban of any part of the network must then match, or it would have no effect.
func isVisitorsNetwork(client netip.Prefix) bool { return client.Addr().Is6() && !client.IsSingleIP() }

// within returns the entries whose networks lie within the given network. A wide network may contain very many, so
// the result ends with the first active entry that has only a network.
func (l *list) within(network netip.Prefix, now time.Time) []hit {
	var found []hit
	if t := l.byNetwork.table; t != nil && t.OverlapsPrefix(network) {
		found = entriesWithin(t, network, now)
	}
	if l.table.rows != nil && l.table.index().byNetwork.OverlapsPrefix(network) {
		found = append(found, l.firstRowWithin(network, now)...)
	}
	return found
}

func entriesWithin(t prefixLookup, network netip.Prefix, now time.Time) (found []hit) {
	matchesAll := func(e *Entry) bool { return e.Client == "" && e.Account == "" && e.Route == "" && !e.Expired(now) }
	for _, listed := range t.Subnets(network) {
		for _, e := range listed.entries {
			found = append(found, hit{entry: e})
		}
		if slices.ContainsFunc(listed.entries, matchesAll) {
			break
		}
	}
	return found
}

func (l *list) firstRowWithin(network netip.Prefix, now time.Time) []hit {
	for _, listed := range l.table.index().byNetwork.Subnets(network) {
		m := hit{row: listed.row, inTable: true}
		if !l.entryOf(m).Expired(now) {
			return []hit{m}
		}
	}
	return nil
}

// tryAll tries entries and rows whose networks match the request.
func (q *search) tryAll(l *list, matches []hit) {
	for _, m := range matches {
		if m.inTable {
			q.tryRow(l, m.row)
		} else {
			q.try(l, []*Entry{m.entry})
		}
	}
}
