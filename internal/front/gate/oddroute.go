package gate

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/limit"
)

// respellRoute gives the request a route that a Checker accepts, if err says that its route is invalid. It reports
// whether the route has changed. Web servers accept paths that are longer than a route, or are not UTF-8.
func respellRoute(req *limit.Request, err error) bool {
	input, bad := errors.AsType[*limit.InputError](err)
	if !bad || input.Field != "route" {
		return false
	}
	route := escapeInvalidUTF8(req.Route)
	if len(route) > limit.MaxRouteBytes {
		route = hashLongSegments(route)
	}
	changed := route != req.Route
	req.Route = route
	return changed
}

// escapeInvalidUTF8 percent-encodes the bytes that are not UTF-8.
func escapeInvalidUTF8(text string) string {
	var escaped strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		if r == utf8.RuneError && size == 1 {
			fmt.Fprintf(&escaped, "%%%02X", text[0])
		} else {
			escaped.WriteString(text[:size])
		}
		text = text[size:]
	}
	return escaped.String()
}

// longSegment is longer than any segment that a route pattern spells out.
const longSegment = 256

// hashLongSegments replaces the long segments of a route with their hashes, so that it matches the same patterns.
// Cutting the route off would let a client avoid a rule, as with /LONG/../charges. For the same reason, a segment stays
// if some servers would split or shorten it.
func hashLongSegments(route string) string {
	segments := strings.Split(route, "/")
	for i, segment := range segments { // the first one is the method
		decoded, err := url.PathUnescape(segment)
		if i > 0 && err == nil && len(strings.TrimSpace(decoded)) > longSegment && !strings.ContainsAny(decoded, `;?#%/\`) {
			segments[i] = hashSegment(decoded)
		}
	}
	return strings.Join(segments, "/")
}

// hashSegment keeps a short name before the first dot, so that /login.LONG still matches /login{.format}. The result
// is never a long segment, or it would be hashed again and again.
func hashSegment(decoded string) string {
	name, _, _ := strings.Cut(decoded, ".")
	if name == "" || len(name) > longSegment/2 {
		return keytext.Hash(decoded)
	}
	return url.PathEscape(name) + "." + keytext.Hash(decoded)
}
