package admin

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// isIPv6Host reports whether ip ends with /128, and so does not stand for the network of its address.
func isIPv6Host(ip string) bool {
	network, err := netip.ParsePrefix(ip)
	return err == nil && network.Bits() == 128
}

// visitorLookupTime bounds the search for a visitor, because unbanning must also work while the cluster is in trouble.
const visitorLookupTime = 10 * time.Second

// followVisitor completes the result for an address. If that address had no ban, it ends the ban of the visitor behind it.
func (u *unbanning) followVisitor(result Unbanned) (_ Unbanned, err error) {
	name := blockedName(u.asked.Entry)
	entry, _ := new(rules.Set).Lists().Place(name, []byte("{}")) // as it was typed
	typed := entry.IP
	if typed == "" || entry != (rules.ListEntry{IP: typed}) {
		return result, nil
	}
	if !result.Ended && len(result.Bans) == 0 {
		entry.IP = cmp.Or(OwnBan(u.visitorAt(typed)), typed)
	}
	if entry.IP != typed {
		result, err = u.endBan(blockedName(entry.Name()))
		result.IP = entry.IP
	}
	if result.Ended {
		result.StillBlockedBy = u.networksDenying(entry, typed)
	}
	return result, err
}

// visitorAt looks up the client at an address. The result is empty for exactly one IPv6 address, and after an error.
func (u *unbanning) visitorAt(ip string) *status.Lookup {
	if isIPv6Host(ip) {
		return new(status.Lookup)
	}
	ctx, cancel := context.WithTimeout(u.r.Context(), visitorLookupTime)
	defer cancel()
	found, err := u.findCustomer(ctx, u.n, status.Subject{Name: ip}, limit.Request{})
	if err != nil {
		return new(status.Lookup)
	}
	return &found
}

// OwnBan returns the address or network in a visitor's existing ban, or "". The ban of one IPv6 address is not that
// of a whole visitor.
func OwnBan(visitor *status.Lookup) string {
	for _, b := range visitor.Blocks {
		if b.Entry == visitor.BanEntry && !isIPv6Host(b.IP) {
			return b.IP
		}
	}
	return ""
}

// networksDenying returns the addresses and networks whose bans cover an entry, or deny all requests of the visitor
// at the typed address.
func (u *unbanning) networksDenying(entry rules.ListEntry, typed string) []string {
	stored, _ := u.n.Rules().Lists().Place(blockedName(entry.Name()), []byte("{}")) // the name is valid
	networks := networksOf(bansAround(u.n, stored, "", reachOf(u.n, stored), time.Now()))
	visitor := u.visitorAt(typed)
	if visitor.BanEntry == "" { // a network of many clients has the bans of each
		return networks
	}
	for _, b := range visitor.Blocks {
		if b.Entry == (rules.ListEntry{IP: b.IP}).Name() && !slices.Contains(networks, b.IP) {
			networks = append(networks, b.IP)
		}
	}
	return networks
}

// networksOf returns the addresses and networks of the bans that have no other field, sorted.
func networksOf(bans []Ban) (networks []string) {
	for _, ban := range bans {
		ip, hasIP := strings.CutPrefix(ban.Entry, "ip=")
		if hasIP && ban.Entry == (rules.ListEntry{IP: ip}).Name() {
			networks = append(networks, ip)
		}
	}
	slices.Sort(networks)
	return slices.Compact(networks)
}
