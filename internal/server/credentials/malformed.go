package credentials

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/ringlimit/ringlimit/internal/files/textfile"
)

// A token may contain any punctuation, as a generated password does. So these patterns match only what a generator
// hardly ever produces.
var (
	// roleInToken matches a role or a permission that punctuation or an unexpanded \t sets off from the rest of a word.
	// It leaves out the punctuation of base64, and of tokens with names like read-only-1234.
	roleInToken = regexp.MustCompile(`(?i)(^|[^\w+/.-]|\\t)(read|read[_-]?only|support|full|check|refund|all)($|[^\w+/.-])`)
	// fieldsAfterToken matches a whole token that more fields follow, such as a misspelled role or a second token.
	fieldsAfterToken = regexp.MustCompile(`^["']?[\w+/=.-]{16,}["']?([,;]["']?[\w+/=.@-]*["']?|[:|][A-Za-z_-]+)+$`)
	// onlyPunctuation matches a line that divides a file into sections.
	onlyPunctuation = regexp.MustCompile(`^[[:punct:]]+$`)
)

// checkTokenWord returns an error if the first word of a line was not meant as a token. Such a word would otherwise be
// a token with every permission.
func checkTokenWord(word string) error {
	switch {
	case unexpanded.MatchString(word):
		return errors.New("the token looks like a command or a variable that nothing has expanded")
	case roleInToken.MatchString(word), fieldsAfterToken.MatchString(word):
		return errors.New("the token is joined to another field by punctuation; write the token first, and separate the fields with spaces")
	case onlyPunctuation.MatchString(word):
		return errors.New("the token has no letters or digits; start a comment with #")
	}
	return nil
}

// checkTokenWords applies [checkTokenWord] to each line of the token file of the check ports.
func checkTokenWords(data []byte) error {
	text, err := textfile.Decode(data)
	if err != nil {
		return err
	}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		words := withoutComment(strings.Fields(string(line)))
		if len(words) == 0 {
			continue
		}
		if err := checkTokenWord(words[0]); err != nil {
			return fmt.Errorf("line %d: %w", number, err)
		}
	}
	return nil
}
