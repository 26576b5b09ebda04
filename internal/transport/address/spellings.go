package address

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Spellings returns the ways in which programs write an address of the form [Normal]. The first is the standard one.
//
// A counter has its key exactly as it was sent, possibly hashed, so a search has to ask for each of them.
func Spellings(a netip.Addr) []string {
	all := []string{a.String()}
	if a.Is4() {
		mapped := a.As16()
		nat64 := translated.Addr().As16()
		copy(nat64[12:], mapped[12:])
		groups := shortGroups(mapped)
		all = append(all, "::ffff:"+a.String(), "::ffff:"+strings.Join(groups[6:], ":"), "0:0:0:0:0:ffff:"+a.String())
		all = append(all, "64:ff9b::"+a.String(), netip.AddrFrom16(nat64).String())
		all = append(all, longForms(nat64)...)
	}
	all = append(all, longForms(a.As16())...)
	for _, lower := range all {
		all = append(all, strings.ToUpper(lower))
	}
	var distinct []string
	for _, text := range all {
		if !slices.Contains(distinct, text) {
			distinct = append(distinct, text)
		}
	}
	return distinct
}

// longForms returns all eight groups of an IPv6 address, without leading zeros as in Java, and with them.
func longForms(raw [16]byte) []string {
	return []string{strings.Join(shortGroups(raw), ":"), netip.AddrFrom16(raw).StringExpanded()}
}

func shortGroups(raw [16]byte) (groups []string) {
	for pair := range slices.Chunk(raw[:], 2) {
		groups = append(groups, fmt.Sprintf("%x", int(pair[0])<<8|int(pair[1])))
	}
	return groups
}
