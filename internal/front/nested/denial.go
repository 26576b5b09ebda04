// Package nested lets the middlewares around one handler learn what has happened inside them: a denial by an inner
// middleware, the cost that the handler reports, and which limits in code the request has passed.
//
// A denial travels in the response's header map, which all layers share even if other middlewares wrap the
// writer. A context value would cost every allowed request a copy of the request. The denial is stored in the
// spare capacity of the Cache-Control header, so it is never sent, and a client or backend cannot forge it.
package nested

import (
	"net/http"
	"slices"
)

// Carrier is the header that carries a denial. Every denied HTTP request has this header anyway.
const Carrier = "Cache-Control"

// A Denial describes a request that a middleware has kept from its handler.
type Denial struct {
	// Key is the key that was denied. It is empty if the client was not identified.
	Key string
	// PerAddress reports whether the middleware limits IP addresses. It is false if Key is an IP address only
	// because the client is anonymous.
	PerAddress bool
	// Anonymous reports whether the middleware limits users, but has found none, as after a failed login.
	// It overrides PerAddress.
	Anonymous bool
}

// The header's values are followed by one of these marks, and then by the key.
const (
	clientMark    = "ringlimit: denied a client"
	addressMark   = "ringlimit: denied an address"
	anonymousMark = "ringlimit: denied an anonymous client"

	hiddenValues = 2
)

// RecordDenial stores d in h. It sets the Carrier header to no-store if h lacks it.
func RecordDenial(h http.Header, d Denial) {
	visible := h[Carrier]
	if len(visible) == 0 {
		visible = []string{"no-store"}
	}
	mark := clientMark
	switch {
	case d.Anonymous:
		mark = anonymousMark
	case d.PerAddress:
		mark = addressMark
	}
	values := make([]string, 0, len(visible)+hiddenValues)
	values = append(values, visible...)
	values = append(values, mark, d.Key)
	h[Carrier] = values[:len(visible)]
}

// FindDenial returns the denial that is recorded in h, if there is one.
func FindDenial(h http.Header) (d Denial, found bool) {
	visible := h[Carrier]
	hidden := visible[len(visible):cap(visible)]
	if len(hidden) != hiddenValues {
		return Denial{}, false
	}
	switch mark := hidden[0]; mark {
	case clientMark, addressMark, anonymousMark:
		return Denial{Key: hidden[1], PerAddress: mark == addressMark, Anonymous: mark == anonymousMark}, true
	}
	return Denial{}, false
}

// ForgetDenial removes the denial from h. A request that is allowed after a denial, for example on a retry, has to count.
func ForgetDenial(h http.Header) {
	if _, found := FindDenial(h); found {
		h[Carrier] = slices.Clip(h[Carrier])
	}
}
