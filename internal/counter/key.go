package counter

import (
	"net/netip"
	"strings"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// HasSpellings reports whether a key can be hidden. That is false for an IP address, and for a hash.
func HasSpellings(key string) bool {
	isKeyedHash := len(key) == keyedHashBytes && key[0] == '~'
	return key != "" && !isKeyedHash && !keyname.IsHidden(key) && !IsAddress(key)
}

// HideKey returns what stands for a key in the spelling Hidden.
func HideKey(key string) string {
	if !HasSpellings(key) {
		return key
	}
	return keyname.Hide(key)
}

// IsAddress reports whether a key is an IP address or a network, with or without the prefix that servers add.
func IsAddress(key string) bool {
	if key == address.UnknownKey {
		return true
	}
	text := strings.TrimPrefix(key, address.KeyPrefix)
	if !hasAddressForm(text) { // an error would allocate
		return false
	}
	text, _, _ = strings.Cut(text, "/")
	_, err := netip.ParseAddr(text)
	return err == nil
}

func hasAddressForm(text string) bool {
	separators := 0
	for i := range len(text) {
		switch c := text[i]; {
		case c == '.' || c == ':':
			separators++
		case c == '/':
			return separators >= 2 && len(text)-i <= len("/128")
		case (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'f'):
			return false
		}
	}
	return separators >= 2
}
