// Package address parses IP addresses from outside: from connections, headers, requests, rule
// files and command lines. After that, all spellings of an address are equal.
package address

import (
	"net/netip"
	"strings"
)

// KeyPrefix is the start of the keys that servers make of their clients' addresses: "ip:192.0.2.1".
const KeyPrefix = "ip:"

// SubnetBits is the length of an IPv6 subnet's prefix. No host has a subnet's first address, so @fastify/rate-limit
// uses that address as the name of the subnet.
const SubnetBits = 64

// UnknownKey is the key of an anonymous client whose own IP address is unknown.
const UnknownKey = KeyPrefix + "unknown"

// CutKeyPrefix returns the key without the prefix, in any letter case.
func CutKeyPrefix(key string) string {
	if n := len(KeyPrefix); len(key) >= n && strings.EqualFold(key[:n], KeyPrefix) {
		return key[n:]
	}
	return key
}

// translated is the IPv6 network for IPv4 addresses behind a NAT64 translator (RFC 6052,
// section 2.1). The last four bytes are the client's address.
var translated = netip.MustParsePrefix("64:ff9b::/96")

// Parse parses an address in any letter case, with or without brackets, port and zone. It
// returns the form of [Normal].
func Parse(text string) (netip.Addr, bool) {
	text = strings.TrimSpace(text)
	if strings.Contains(text, "/") && !strings.Contains(text, "%") { // saves creating an error for a network
		return netip.Addr{}, false
	}
	// Creating an error costs more than looking for a colon first, so ParseAddrPort only runs
	// if there may be a port.
	if HasPort(text) {
		if a, err := netip.ParseAddrPort(text); err == nil {
			return Normal(a.Addr()), true
		}
	}
	if inner, ok := strings.CutPrefix(text, "["); ok {
		if text, ok = strings.CutSuffix(inner, "]"); !ok {
			return netip.Addr{}, false
		}
	}
	a, err := netip.ParseAddr(text)
	return Normal(a), err == nil
}

// HasPort reports whether text has a port, provided that [Parse] accepts it.
func HasPort(text string) bool {
	return strings.Count(text, ":") == 1 || strings.Contains(text, "]:")
}

// ParsePrefix parses a network, or a single address as a network. It drops bits after the
// prefix length.
func ParsePrefix(text string) (netip.Prefix, bool) {
	text = strings.TrimSpace(text)
	if a, ok := Parse(text); ok {
		return netip.PrefixFrom(a, a.BitLen()), true
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		return netip.Prefix{}, false
	}
	return normalPrefix(p), true
}

// Normal returns the one form of an address: an IPv4 address that is mapped to IPv6, or
// translated by NAT64, becomes IPv4, and the zone is removed, because it names an interface of
// this machine.
//
// The address 64:ff9b:: stays as it is. No client has the address 0.0.0.0, and 64:ff9b:: is what
// a key keeps of the addresses next to the translator's network, such as 64:ff9b::1:0:1.
func Normal(a netip.Addr) netip.Addr {
	a = a.Unmap().WithZone("")
	if translated.Contains(a) && a != translated.Addr() {
		b := a.As16()
		return netip.AddrFrom4([4]byte(b[12:]))
	}
	return a
}

// normalPrefix returns the network of the addresses in p, in the form of [Normal].
func normalPrefix(p netip.Prefix) netip.Prefix {
	p = p.Masked()
	a := Normal(p.Addr())
	if a == translated.Addr() && !p.IsSingleIP() {
		a = netip.IPv4Unspecified()
	}
	if p.IsValid() && p.Addr().Is6() && a.Is4() && p.Bits() >= 96 {
		return netip.PrefixFrom(a, p.Bits()-96)
	}
	return p
}
