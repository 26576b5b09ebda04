package customer

import (
	"cmp"
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// DefaultIPv6Prefix is the length of the IPv6 prefix that counts as one client, unless a setting changes it.
const DefaultIPv6Prefix = 64

// PerAddress is how many clients at their limit may share one IP address, before its backstop denies them.
const PerAddress = 10

// IPv6Prefix is how many bits of an IPv6 address a key contains. Zero stands for the default.
type IPv6Prefix int

// Bits returns the length.
func (n IPv6Prefix) Bits() int { return cmp.Or(int(n), DefaultIPv6Prefix) }

// Widen shortens an IPv6 prefix that is longer than the prefix in a key.
func (n IPv6Prefix) Widen(p netip.Prefix) netip.Prefix {
	if p.Addr().Is6() {
		p, _ = p.Addr().Prefix(min(p.Bits(), n.Bits()))
	}
	return p
}

// KeyPart returns the part of an address that a key contains.
func (n IPv6Prefix) KeyPart(addr netip.Addr) netip.Addr {
	addr = address.Normal(addr)
	if !addr.Is6() {
		return addr
	}
	p, _ := addr.Prefix(n.Bits())
	return p.Addr()
}

// KeyAddress returns the address in the customer's key. The HTTP and gRPC servers make keys
// with the prefix "ip:" themselves and accept none from clients. An address without it was
// chosen by the caller. It counts only if the request comes from that address, or from no
// known one: otherwise a client could choose the rules of any network.
func (c *Customer) KeyAddress() (netip.Addr, bool) {
	text, byDoor := strings.CutPrefix(c.Key, address.KeyPrefix)
	if !address.IsPossible(text) {
		return netip.Addr{}, false
	}
	addr, ok := address.Parse(text)
	if ok && !byDoor && (c.Claimed || c.IP.IsValid() && c.prefix.KeyPart(c.IP) != c.prefix.KeyPart(addr)) {
		return netip.Addr{}, false
	}
	return addr, ok
}

// SourceAddress returns as much as is known of the address that the customer's request comes from.
func (c *Customer) SourceAddress() netip.Addr {
	if c.fullIP.IsValid() && c.prefix.KeyPart(c.fullIP) == c.IP {
		return address.Normal(c.fullIP)
	}
	return address.Normal(c.IP)
}

// OtherKeyAddress returns the address in the customer's key, unless that is the prefix of its own address.
func (c *Customer) OtherKeyAddress() (netip.Addr, bool) {
	addr, ok := c.KeyAddress()
	return addr, ok && addr != c.prefix.KeyPart(c.IP)
}

// IsAnonymous reports whether the request's key only stands for the IP address that the request came from.
func IsAnonymous(req *limit.Request) bool { return standsForAddress(req.Key, req.IP, req.FullIP) }

func standsForAddress(key string, ip, fullIP netip.Addr) bool {
	if rest, found := strings.CutPrefix(key, address.KeyPrefix); found {
		return !strings.HasPrefix(rest, address.KeyPrefix) // the middleware doubles the prefix in a program's key
	}
	if !address.IsPossible(key) {
		return false // avoids the cost of a parser's error
	}
	addr, err := netip.ParseAddr(key) // from a header such as X-Real-IP
	return err == nil && (addr == ip || addr == fullIP)
}

// HasUnverifiedKey reports whether the customer's key only stands for an unverified IP address.
func (c *Customer) HasUnverifiedKey() bool {
	return c.UnverifiedIP && standsForAddress(c.Key, c.IP, c.fullIP)
}
