// Package keytext turns any text into a valid key, in the same way for every API.
package keytext

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// NeedsHash reports whether text cannot be a key as it is, because it is too long, such as a signed token, or is not UTF-8.
func NeedsHash(text string) bool { return len(text) > limit.MaxKeyBytes || !utf8.ValidString(text) }

// Hash returns the key that stands for such a text. Operators can compute it from the text, to look up the key.
func Hash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "sha256:" + hex.EncodeToString(sum[:])
}

// Fit returns text, or its hash if text cannot be a key as it is.
func Fit(text string) string {
	if NeedsHash(text) {
		return Hash(text)
	}
	return text
}

// Fits reports whether [FitRequest] would leave req as it is.
func Fits(req *limit.Request) bool {
	return !NeedsHash(req.Key) && (req.Client == "" || !NeedsHash(req.Client))
}

// FitRequest applies [Fit] to the names of a request's client. It does not write to a request that fits.
func FitRequest(req *limit.Request) {
	if !Fits(req) {
		req.Key = Fit(req.Key)
		req.Client = Fit(req.Client)
	}
}

// Escape is [Fit] for a text that a client may have chosen, which must not lead to the counter of an IP address.
// Doubling the prefix of such keys gives a key that no other text has.
func Escape(text string) string {
	escaped := text
	if strings.HasPrefix(text, address.KeyPrefix) {
		escaped = address.KeyPrefix + text
	}
	if NeedsHash(escaped) {
		return Hash(text)
	}
	return escaped
}
