package respond

import (
	"fmt"
	"net/netip"

	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// ParseIP parses an IP address from a field of a request. Empty text returns the zero Addr,
// which means that the address is unknown. All spellings of an address give equal results. The
// error is a *[limit.InputError] for the field.
func ParseIP(field, text string) (netip.Addr, error) {
	if text == "" {
		return netip.Addr{}, nil
	}
	addr, ok := address.Parse(text)
	if !ok {
		return netip.Addr{}, &limit.InputError{
			Field:   field,
			Problem: fmt.Sprintf("%.60q is not an IP address; write it like 192.0.2.1 or 2001:db8::1", text),
		}
	}
	return addr, nil
}
