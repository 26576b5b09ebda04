package limitheaders

import "net/http"

// OverloadedHeader has the value "1" in a response to a request that was refused because the limiter was
// too busy to decide it.
const OverloadedHeader = "Ringlimit-Overloaded"

// SetOverloaded sets [OverloadedHeader] and Retry-After.
func SetOverloaded(h http.Header) {
	h.Set(OverloadedHeader, "1")
	h.Set("Retry-After", "1")
}
