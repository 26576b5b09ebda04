package owner

import (
	"bytes"
	"encoding/base64"

	"github.com/ringlimit/ringlimit/internal/customer/keyname"
)

// The hash in a hidden name is longer than many keys. So if a hidden name comes right after a prefix, the prefix reaches
// to its tilde, and the stored form has the hash as bytes instead of Base64. Other prefixes end with a zero byte.

// maxBeforeTilde is how many bytes may lie between a prefix's zero and the tilde: the key's length and a flag.
const maxBeforeTilde = 2

// hashAfterTilde returns the hash that follows a tilde at the start of text.
func hashAfterTilde(text []byte) (hash [keyname.HashBytes]byte, ok bool) {
	if len(text) <= keyname.HashChars || text[0] != '~' {
		return hash, false
	}
	n, err := base64.RawURLEncoding.Decode(hash[:], text[1:][:keyname.HashChars])
	return hash, err == nil && n == len(hash)
}

// lengthToHash returns how many bytes at the start of text precede the hash of a hidden name, or 0 if no hidden name is there.
func lengthToHash(text []byte) int {
	tilde := bytes.IndexByte(text[:min(len(text), maxBeforeTilde+1)], '~')
	if tilde < 0 {
		return 0
	}
	if _, ok := hashAfterTilde(text[tilde:]); !ok {
		return 0
	}
	return tilde + 1
}

// isBeforeHash reports whether the names with this prefix are stored with a packed hash.
func isBeforeHash[T string | []byte](prefix T) bool {
	return len(prefix) > 0 && prefix[len(prefix)-1] == '~'
}

// withPackedHashes returns the texts of a search, and the packed hash of each text that has a hidden name.
func withPackedHashes(texts [][]byte) (all [][]byte) {
	for _, text := range texts {
		all = append(all, text)
		tilde := max(0, bytes.IndexByte(text, '~'))
		if hash, ok := hashAfterTilde(text[tilde:]); ok {
			all = append(all, hash[:])
		}
	}
	return all
}
