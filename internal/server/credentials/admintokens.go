package credentials

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/front/access"
)

const (
	// maxAdminTokens is the size limit of a file with admin tokens. It has room for several hundred people.
	maxAdminTokens = 64 << 10
	// maxTokenName limits the length of a token's name, in characters.
	maxTokenName = 64
)

// ReadToken returns the first token in a file, for a client to send. It returns nil if the name is empty.
func ReadToken(file string) ([]byte, error) {
	if file == "" {
		return nil, nil
	}
	data, err := textfile.ReadSecretFile(file, maxAdminTokens)
	if err != nil {
		return nil, err
	}
	tokens, err := parseAdminTokens(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return tokens[0].Secret, nil
}

// parseAdminTokens reads a file with one token on each line, in any usual encoding. An error never quotes the
// file, because any word in the wrong place may be a token.
func parseAdminTokens(data []byte) ([]access.AdminToken, error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	// The only word of a file is a token even if it starts with #.
	hasComments := len(bytes.Fields(text)) > 1
	var tokens []access.AdminToken
	number := 0
	for line := range bytes.Lines(text) {
		number++
		words := strings.Fields(string(line))
		if hasComments {
			words = withoutComment(words)
		}
		if len(words) == 0 {
			continue
		}
		token, err := parseAdminToken(words)
		if err == nil {
			err = checkRepetition(tokens, token)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		tokens = append(tokens, token)
	}
	if len(tokens) == 0 {
		return nil, errors.New("the token is missing (openssl rand -hex 32 makes one)")
	}
	return tokens, nil
}

func withoutComment(words []string) []string {
	start := slices.IndexFunc(words, func(word string) bool { return word[0] == '#' })
	if start < 0 {
		return words
	}
	return words[:start]
}

const lineForm = "write TOKEN, or TOKEN ROLE NAME"

// parseAdminToken reads the words of a line: a token, and optionally its role and its name.
func parseAdminToken(words []string) (access.AdminToken, error) {
	token := access.AdminToken{Secret: []byte(words[0]), Role: access.RoleFull}
	if len(words) > 1 {
		token.Role = access.Role(strings.ToLower(words[1]))
		token.Name = strings.Join(words[2:], " ")
	}
	switch {
	case len(token.Secret) < minSecret:
		return token, fmt.Errorf("the token is %d bytes long; at least %d are needed (openssl rand -hex 32 makes one); %s", len(token.Secret), minSecret, lineForm)
	case bytes.ContainsFunc(token.Secret, func(c rune) bool { return c <= ' ' || c > '~' }): // it is sent in a header
		return token, errors.New("the token must be printable ASCII (openssl rand -hex 32 makes one)")
	case !token.Role.Includes(access.RoleRead):
		return token, errors.New("the word after the token must be a role: read, support or full; " + lineForm)
	case utf8.RuneCountInString(token.Name) > maxTokenName || !isPrintable(token.Name):
		return token, fmt.Errorf("the name of the token must be printable text of at most %d characters", maxTokenName)
	}
	return token, checkTokenWord(words[0])
}

func isPrintable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(c rune) bool { return !unicode.IsPrint(c) })
}

// checkRepetition allows a token to appear again only with the same meaning.
func checkRepetition(earlier []access.AdminToken, token access.AdminToken) error {
	for _, other := range earlier {
		if bytes.Equal(other.Secret, token.Secret) && (other.Role != token.Role || other.Name != token.Name) {
			return errors.New("the token is also on an earlier line, with another role or name")
		}
	}
	return nil
}
