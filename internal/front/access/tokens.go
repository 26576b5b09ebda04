package access

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
)

// Tokens holds the tokens of a token file and their permissions.
type Tokens struct {
	// byHash has the tokens' hashes: to look up a hash takes a time that reveals nothing of a token.
	byHash map[[sha256.Size]byte]Right
}

func (t *Tokens) rights(token string) (Right, bool) {
	r, ok := t.byHash[sha256.Sum256([]byte(token))]
	return r, ok
}

// Has reports whether t contains the token.
func (t *Tokens) Has(token []byte) bool {
	_, ok := t.byHash[sha256.Sum256(token)]
	return ok
}

// shortest is the least length of a token. Shorter ones can be guessed.
const shortest = 16

// ParseTokens parses a token file. Each line has one token, optionally followed by its permissions:
// check, refund, read. A token without a list has all permissions. A word that begins with # starts a
// comment. An error names the line but never includes the token.
func ParseTokens(data []byte) (*Tokens, error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	t := &Tokens{byHash: map[[sha256.Size]byte]Right{}}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		words := strings.Fields(string(line))
		if comment := slices.IndexFunc(words, func(w string) bool { return w[0] == '#' }); comment >= 0 {
			words = words[:comment]
		}
		if len(words) == 0 {
			continue
		}
		if err := t.add(words[0], words[1:]); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	if len(t.byHash) == 0 {
		return nil, errors.New("contains no token; expected one token per line, such as the output of openssl rand -hex 32")
	}
	return t, nil
}

func (t *Tokens) add(token string, rights []string) error {
	if len(token) < shortest {
		return fmt.Errorf("the token has %d characters; expected at least %d, such as the output of openssl rand -hex 32", len(token), shortest)
	}
	if strings.ContainsFunc(token, func(c rune) bool { return c <= ' ' || c > '~' }) {
		return errors.New("the token contains characters that are not valid in a header; use printable ASCII")
	}
	hash := sha256.Sum256([]byte(token))
	if _, twice := t.byHash[hash]; twice {
		return errors.New("the token also appears on an earlier line")
	}
	may := Right(0)
	for _, word := range rights {
		r, ok := map[string]Right{"check": Check, "refund": Refund, "read": Read, "all": All}[strings.ToLower(strings.Trim(word, ","))]
		if !ok {
			return fmt.Errorf("unknown permission %.20q after the token; expected one of: check, refund, read", word)
		}
		may |= r
	}
	may = cmp.Or(may, All)
	t.byHash[hash] = may
	return nil
}
