// Package keyname gives a credential, such as an API key, a name that may be stored and shown in its place.
//
// The name depends only on the key. So it needs no cluster secret, and stays valid when clusters merge, when a backup is
// restored elsewhere, and in other regions. Stored data contains these names, so they must never change.
package keyname

import (
	"crypto/sha256"
	"encoding/base64"
	"strings"
)

// The size of the hash in a name, as bytes and in URL-safe Base64.
const (
	HashBytes = 12
	HashChars = HashBytes * 8 / 6
)

const (
	prefix    = "~"
	hintChars = 4
	// A key gets a hint only if the rest of it is still too long to guess.
	minHintedKey = 16
)

// Hide returns the name of a key: a tilde and 16 characters of a hash. For a long key, a dot and its last four characters
// follow, so that people can tell names apart.
func Hide(key string) string { return string(Append(nil, key)) }

// Append appends the result of [Hide] to dst.
func Append[T string | []byte](dst []byte, key T) []byte {
	var room [128]byte
	text := append(room[:0], "ringlimit key "...)
	text = append(text, key...)
	sum := sha256.Sum256(text)
	dst = append(dst, prefix...)
	dst = base64.RawURLEncoding.AppendEncode(dst, sum[:HashBytes])
	if hasHint(key) {
		dst = append(dst, '.')
		dst = append(dst, key[len(key)-hintChars:]...)
	}
	return dst
}

// hasHint reports whether a key's last characters may be shown. Basic credentials end with a password.
func hasHint[T string | []byte](key T) bool {
	const basic = "Basic "
	return len(key) >= minHintedKey && string(key[:len(basic)]) != basic && isURLSafe(key[len(key)-hintChars:])
}

// IsLong reports whether a key has the length of a generated credential.
func IsLong(key string) bool { return len(key) >= minHintedKey }

// IsHidden reports whether name has the form of a result of [Hide].
func IsHidden(name string) bool {
	rest, ok := strings.CutPrefix(name, prefix)
	hash, hint, hinted := strings.Cut(rest, ".")
	return ok && len(hash) == HashChars && isURLSafe(hash) && (!hinted || len(hint) == hintChars && isURLSafe(hint))
}

// isURLSafe reports whether text has only letters, digits, hyphens and underscores.
func isURLSafe[T string | []byte](text T) bool {
	for i := range len(text) {
		c := text[i]
		isAlphanumeric := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		if !isAlphanumeric && c != '-' && c != '_' {
			return false
		}
	}
	return true
}

// IsCredentialHeader reports whether the value of a header with this name is a credential.
func IsCredentialHeader(name string) bool {
	name = strings.ToLower(name)
	return name == "authorization" || name == "cookie" ||
		strings.Contains(name, "key") || strings.Contains(name, "token") || strings.Contains(name, "secret")
}
