package customer

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// Network returns the address or network that a name stands for, in any spelling. It returns false for any other key.
// An IPv4 address stays one, even if it is mapped to IPv6 or translated by NAT64.
func Network(name string) (netip.Prefix, bool) {
	return address.ParsePrefix(address.CutKeyPrefix(name))
}

// A Reader works out which client somebody means by a key or an IP address.
//
// A check counts exactly the key that it is given. A person who asks about a client later rarely knows that
// key: a gateway adds a prefix to an address and cuts it to its network, and a node may hash an API key.
// Resets, usage reports and lookups therefore all go through [Reader.Read].
type Reader struct {
	IPv6Prefix int  // how many bits of an IPv6 address identify a client
	Hashing    bool // secret keys are counted under their hashes
}

// Read returns the requests that the client described by req may have sent. The first is req itself.
//
// A key stands for an address only if it starts with "ip:", or if req.IP is that address too. Otherwise a user
// named 192.0.2.1 could make a program reset that address. Commands and the admin API set req.IP from the key.
func (r Reader) Read(req limit.Request) []limit.Request {
	all := []limit.Request{req}
	if requests.IsForAccount(&req) { // an account has only one name
		return all
	}
	if addr, ok := r.Address(&req); ok && r.confirms(&req, addr) {
		all = append(all, r.fromAddress(req, addr)...)
	}
	if r.Hashing && !req.Secret {
		req.Secret = true
		all = append(all, req)
	}
	return all
}

// Address returns the client's address, cut to its network, if the key of req can be one. A secret or
// claimed key cannot, because a client could then name somebody else's address.
func (r Reader) Address(req *limit.Request) (netip.Addr, bool) {
	network, ok := Network(req.Key)
	if !ok || req.Literal || req.Secret || req.Claimed || !r.IsOneClient(network) {
		return netip.Addr{}, false
	}
	return r.ClientOf(network).Addr(), true
}

// Networks returns the names by which another library may know an IPv6 client: its address, and each network that
// contains the address. The key of req must stand for an address, as in [Reader.Read], or be a network.
func (r Reader) Networks(req *limit.Request) (names []string) {
	given, ok := Network(req.Key)
	if !ok || !given.Addr().Is6() || req.Literal || req.Secret || req.Claimed {
		return nil
	}
	addr, _ := r.Address(req)
	if !strings.Contains(req.Key, "/") && !r.confirms(req, addr) {
		return nil
	}
	if given.IsSingleIP() {
		names = append(names, given.Addr().String())
	}
	if given.Bits() >= address.SubnetBits {
		names = append(names, netip.PrefixFrom(given.Addr(), address.SubnetBits).Masked().Addr().String())
	}
	for bits := given.Bits(); bits >= 0; bits-- {
		names = append(names, netip.PrefixFrom(given.Addr(), bits).Masked().String())
	}
	return names
}

// Spellings returns the keys by which programs may count the address of req; see [address.Spellings]. The key of req
// must stand for an address, as in [Reader.Read].
func (r Reader) Spellings(req *limit.Request) []string {
	given, _ := Network(req.Key)
	addr, ok := r.Address(req)
	if !ok || !given.IsSingleIP() || !r.confirms(req, addr) {
		return nil
	}
	return address.Spellings(given.Addr())
}

// ClientOf returns the client that contains the first address of a network.
func (r Reader) ClientOf(network netip.Prefix) netip.Prefix {
	if network.Addr().Is4() {
		return netip.PrefixFrom(network.Addr(), 32)
	}
	return netip.PrefixFrom(network.Addr(), r.IPv6Prefix).Masked()
}

// IsOneClient reports whether a network lies within one client.
func (r Reader) IsOneClient(network netip.Prefix) bool {
	return network.IsValid() && network.Bits() >= r.ClientOf(network).Bits()
}

// DefaultIP gives a request without an IP the address in its key, if the key can be one.
func (r Reader) DefaultIP(req *limit.Request) {
	addr, ok := r.Address(req)
	if !ok || req.IP.IsValid() {
		return
	}
	given, _ := Network(req.Key)
	req.IP = given.Addr() // a list entry may name this one address
	requests.MaskIP(req, addr)
}

// confirms reports whether req shows that its key is meant as addr.
func (r Reader) confirms(req *limit.Request, addr netip.Addr) bool {
	if address.CutKeyPrefix(req.Key) != req.Key {
		return true
	}
	ip := address.Normal(req.IP)
	return ip == addr || addr.Is6() && netip.PrefixFrom(addr, r.IPv6Prefix).Contains(ip)
}

// fromAddress returns the requests of a client at addr: with the key as it was given, with the address from a
// header, with the key that a gateway derives from the connection, and under the per-IP backstop.
func (r Reader) fromAddress(req limit.Request, addr netip.Addr) []limit.Request {
	var all []limit.Request
	if !req.IP.IsValid() {
		r.DefaultIP(&req)
		all = append(all, req)
	}
	given := req.Key
	for _, key := range []string{addr.String(), address.KeyPrefix + addr.String()} {
		req.Key = key
		if key != given {
			all = append(all, req)
		}
	}
	req.Claimed = true
	return append(all, req)
}

// CheckTyped returns a *[limit.InputError] if a key that an operator has typed looks like a broken address, and
// is not meant literally. The remedy tells the operator how to say that it is, such as "add --literal".
func CheckTyped(req *limit.Request, remedy string) error {
	if req.Literal || !address.LooksBroken(req.Key) {
		return nil
	}
	problem := fmt.Sprintf("%.64q is not a valid IP address; if it is a client's key, %s", req.Key, remedy)
	return &limit.InputError{Field: "key", Problem: problem}
}
