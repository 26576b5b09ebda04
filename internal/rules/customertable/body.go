package customertable

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// The canonical bodies of keys that differ only in their accounts have one template: the body with an empty account.

// accountField starts the name of the account. No other place in a canonical body looks like this.
const accountField = `"account":"`

// WithAccount returns the body of a client, given its template. If the account is "", that is the template itself.
func WithAccount(template []byte, account string) []byte {
	if account == "" {
		return template
	}
	at := bytes.Index(template, []byte(accountField)) + len(accountField)
	return slices.Concat(template[:at], escape(account), template[at:])
}

// CutAccount reverses [WithAccount] without parsing the body, so the template means something only if it equals
// that of a valid client. CutAccount returns false if the account has to be parsed, for example because it has
// an escape.
func CutAccount(body []byte) (template, account string, ok bool) {
	before, rest, hasAccount := bytes.Cut(body, []byte(accountField))
	if !hasAccount {
		return string(body), "", true
	}
	length := bytes.IndexByte(rest, '"')
	if length <= 0 {
		return "", "", false
	}
	account = string(rest[:length])
	if !isPlain(account) {
		return "", "", false
	}
	return string(before) + accountField + string(rest[length:]), account, true
}

// isPlain reports whether a text has only visible ASCII characters that JSON does not escape.
func isPlain(text string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool { return c <= ' ' || c > '~' || c == '"' || c == '\\' })
}

// escape returns a text as it stands between the quotes of a canonical body.
func escape(text string) []byte {
	if isPlain(text) {
		return []byte(text)
	}
	var line bytes.Buffer
	enc := json.NewEncoder(&line)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(text) // cannot fail for a string
	return line.Bytes()[len(`"`) : line.Len()-len("\"\n")]
}
