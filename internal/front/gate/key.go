package gate

import (
	"net/http"
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// key is the key of a request, and where it comes from.
type key struct {
	text     string // empty: the request has no key
	kind     keyKind
	secret   bool       // others must not see it
	readable bool       // see limit.Request
	addr     netip.Addr // if kind is headerAddress

	fullAddr netip.Addr // the address before masking
}

type keyKind uint8

const (
	headerValue    keyKind = iota
	headerAddress          // an address, in a header for addresses
	requestAddress         // the address that the request came from
)

func (id *Identity) key(h http.Header, sources []keySource, addr netip.Addr) (key, error) {
	for _, source := range sources {
		if source == addressKey {
			if addr.IsValid() {
				return key{text: addressKeyOf(addr), kind: requestAddress}, nil
			}
			continue
		}
		if k, err := id.headerKey(h, source.header); k.text != "" || err != nil {
			k.secret = k.kind == headerValue && !source.plain
			k.readable = k.secret && source.readable
			return k, err
		}
	}
	return key{}, nil
}

// addressKeyOf returns the key of a client that is known by its address. addr is a result of
// Network.
func addressKeyOf(addr netip.Addr) string {
	var room [len(address.KeyPrefix) + maxAddressBytes]byte
	return string(addr.AppendTo(append(room[:0], address.KeyPrefix...)))
}

// UnknownAddressKey is the key that all requests without an IP address share under a limit in code.
const UnknownAddressKey = address.UnknownKey

// isOwnAddressKey reports whether text is the key that a client at addr has anyway.
func isOwnAddressKey(text string, addr netip.Addr) bool {
	return strings.HasPrefix(text, address.KeyPrefix) && addr.IsValid() && text == addressKeyOf(addr)
}

// headerKey returns the key in a header.
func (id *Identity) headerKey(h http.Header, name string) (key, error) {
	text, err := singleHeader(h, name)
	if err != nil {
		return key{}, err
	}
	if name == "Authorization" {
		text = normalizeCredentials(text)
	}
	if text, err = usableKey(name, text); err != nil {
		return key{}, err
	}
	return id.normalizeKey(text, name), nil
}

// usableKey is for a key that the client may have chosen. It checks what the Checker would otherwise
// refuse as "key", so that the error names the field that the key came from.
func usableKey(field, text string) (string, error) {
	switch {
	case keytext.NeedsHash(text):
		return keytext.Hash(text), nil
	case strings.HasPrefix(text, address.KeyPrefix):
		return "", &limit.InputError{Field: field, Problem: `must not begin with "ip:", which is reserved for IP addresses`}
	}
	return text, nil
}

// normalizeKey brings addresses into one spelling. Otherwise a client could get another key by
// spelling its address differently and, with IPv6, another one for each of its addresses.
func (id *Identity) normalizeKey(text, header string) key {
	if len(text) > maxAddressBytes || !strings.ContainsAny(text, ".:") {
		return key{text: text} // avoids the cost of a parser's error
	}
	if header == id.source.header || isAddressHeader(header) {
		if addr, ok := parseHeaderAddress(header, text); ok {
			network := id.Network(addr)
			return key{text: network.String(), kind: headerAddress, addr: network, fullAddr: addr}
		}
	} else if addr, err := netip.ParseAddr(text); err == nil {
		text = address.Normal(addr).String() // not cut to a network: 1001::5 may be the fifth user of a tenant
	}
	return key{text: text}
}

// isAddressHeader reports whether proxies send their client's address in this header, such as
// X-Real-IP, True-Client-IP and X-Envoy-External-Address. In other headers an address may be
// the name of a client.
func isAddressHeader(name string) bool {
	switch last := name[strings.LastIndexByte(name, '-')+1:]; last {
	case "Ip", "Ipv6", "Clientip", "Realip", "Remoteip", "Socketip", "Addr", "Remoteaddr", "Address":
		return true
	}
	return false
}

// normalizeCredentials brings the usual authentication schemes into one spelling. RFC 9110,
// section 11.1, allows any letter case and several spaces, so a client could otherwise get a
// new key for each spelling.
func normalizeCredentials(text string) string {
	scheme, rest, _ := strings.Cut(text, " ")
	for _, usual := range [...]string{"Bearer", "Basic"} {
		if rest != "" && strings.EqualFold(scheme, usual) && (scheme != usual || rest[0] == ' ') {
			return usual + " " + strings.TrimLeft(rest, " ")
		}
	}
	return text
}

// maxAddressBytes is the length of the longest address: IPv6 ending in IPv4 notation, with
// brackets, port and the longest zone.
const maxAddressBytes = 72
