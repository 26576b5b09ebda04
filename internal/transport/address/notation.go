package address

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// IsPossible quickly rules out most ids. It reports false for an address with a port:
// that id means this port only.
func IsPossible(text string) bool {
	colons, dots := 0, 0
	for i := range len(text) {
		switch c := text[i]; {
		case c == ':' && i > 0 && text[i-1] == ']':
			return false
		case c == ':':
			colons++
		case c == '.':
			dots++
		case c == '%': // a zone may be any text
			return true
		case strings.IndexByte("0123456789abcdefABCDEF/[] ", c) < 0:
			return false
		}
	}
	return colons > 1 || colons == 0 && dots > 0
}

// foreignNetwork matches 192.0.2.*, 2001:db8::*, 192.0.2. and 192.000.002.001, which some
// programs read as octal.
var foreignNetwork = regexp.MustCompile(`^(\d+\.\d+\.[\d.*]*[.*]|[\da-fA-F]+:[\da-fA-F:]*:\*|(\d{1,3}\.){3}\d{1,3})$`)

// IsForeignNetwork reports whether an id is a network in the notation of other programs,
// also 192.0.2.0/255.255.255.0, 192.0.2.1-192.0.2.9, or a list of networks.
func IsForeignNetwork(id string) bool {
	if strings.Count(id, ".")+strings.Count(id, ":") < 2 {
		return false
	}
	unreadable := func(text string) bool {
		_, ok := ParsePrefix(text)
		return !ok
	}
	several := strings.FieldsFunc(id, func(c rune) bool { return strings.ContainsRune("-,; ", c) })
	if len(several) > 1 && !slices.ContainsFunc(several, unreadable) {
		return true
	}
	host, mask, masked := strings.Cut(id, "/")
	return masked && !unreadable(host) && strings.Trim(mask, "0123456789.") == "" || foreignNetwork.MatchString(id)
}

// NetworkText returns a network as people write it: a single address has no prefix length.
func NetworkText(network netip.Prefix) string {
	if network.IsSingleIP() {
		return network.Addr().String()
	}
	return network.String()
}
