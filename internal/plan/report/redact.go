package report

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/plan"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// Names returns the name under which a client is shown.
type Names func(key string) string

// Pseudonyms returns names from which nobody can tell a key, not even by trying all addresses.
// The names are different on each call.
func Pseudonyms() Names {
	secret := []byte(rand.Text())
	return func(key string) string {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte(key))
		return "client-" + hex.EncodeToString(mac.Sum(nil)[:3])
	}
}

// Redact returns a copy of the page with names instead of keys and addresses. That includes keys in
// the names of rules, tiers and routes. keysIn finds the keys in a text, as [plan.Traffic.KeysIn] does.
func Redact(p Page, names Names, keysIn func(text string) (map[string]string, error)) (Page, error) {
	var all strings.Builder
	rewrite(p, names, func(text string) string {
		all.WriteString(text + "\n")
		return text
	})
	keys, err := keysIn(all.String())
	if err != nil {
		return Page{}, err
	}
	return rewrite(p, names, newHider(keys, names).hide), nil
}

// rewrite returns a copy of the page in which hide has been applied to every text that a user chose.
func rewrite(p Page, names Names, hide func(string) string) Page {
	r := *p.Result
	p.Result = &r
	p.Title = hide(p.Title)
	p.Proposal = inQuotes(p.Proposal, hide)
	p.Notes = mapped(p.Notes, func(note string) string { return inQuotes(note, hide) })
	r.Rules = mapped(r.Rules, func(rule *plan.Rule) *plan.Rule {
		shown := *rule
		shown.Name = hide(rule.Name)
		return &shown
	})
	rename := func(c *plan.Client) *plan.Client {
		shown := *c
		shown.Key = names(c.Key)
		shown.Rule = hide(c.Rule)
		return &shown
	}
	r.Top = mapped(r.Top, rename)
	r.Named = mapped(r.Named, rename)
	if r.Against != nil {
		a := *r.Against
		a.Worse = mapped(a.Worse, rename)
		a.Better = mapped(a.Better, rename)
		a.Changes = tierChanges(a.Diff, hide)
		r.Against = &a
	}
	return p
}

func mapped[T any](items []T, convert func(T) T) []T {
	converted := make([]T, len(items))
	for i, item := range items {
		converted[i] = convert(item)
	}
	return converted
}

// tierChanges spells out the changes of tiers. Every other kind of entry can name clients, and gets one line.
func tierChanges(changes []diff.Change, hide func(string) string) []string {
	lines := []string{}
	for _, c := range changes {
		if c.Entity.Kind != rules.TierEntity {
			lines = append(lines, "some "+string(c.Entity.Kind)+" entries differ")
			continue
		}
		c.Entity.Name = hide(c.Entity.Name)
		c.Rule = hide(c.Rule)
		c.From = inQuotes(c.From, hide)
		c.To = inQuotes(c.To, hide)
		lines = append(lines, c.String())
	}
	return slices.Compact(lines)
}

var quoted = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// inQuotes applies hide to the quoted strings in a text. It leaves numbers alone, so that a limit of 42
// stays visible even if a client has the key 42.
func inQuotes(text string, hide func(string) string) string {
	return quoted.ReplaceAllStringFunc(text, func(literal string) string {
		plain, err := strconv.Unquote(literal)
		if err != nil {
			return hide(literal)
		}
		return strconv.Quote(hide(plain))
	})
}

// A key shorter than longKey is hidden only where it is a whole word. The key "a" is not in "default".
const longKey = 5

// hider replaces keys and addresses in texts.
type hider struct {
	keys    map[string]string // by their spellings in lower case
	lengths []int             // of the spellings, in ascending order
	names   Names
}

func newHider(keys map[string]string, names Names) hider {
	var lengths []int
	for spelling := range keys {
		lengths = append(lengths, len(spelling))
	}
	slices.Sort(lengths)
	return hider{keys, slices.Compact(lengths), names}
}

func (h hider) hide(text string) string {
	if text == "0.0.0.0/0" || text == "::/0" { // a proposal's entries for everybody
		return text
	}
	var b strings.Builder
	for at := 0; at < len(text); {
		key, length := h.keyAt(text, at)
		if addr := addressAt(text, at); addr != "" && len(addr) >= length {
			key, length = plan.KeyOf(addr), len(addr)
		}
		if length > 0 {
			b.WriteString(h.names(key))
			at += length
		} else {
			b.WriteByte(text[at])
			at++
		}
	}
	return b.String()
}

// addressAt returns the longest IP address that begins at an index of the text, if any.
func addressAt(text string, at int) string {
	const shortest, longest = len("1.2.3.4"), 45
	candidate := text[at:min(len(text), at+longest)]
	for end := len(candidate) - len(strings.TrimLeft(candidate, "0123456789abcdefABCDEF:.")); end >= shortest; end-- {
		if _, ok := address.Parse(candidate[:end]); ok {
			return candidate[:end]
		}
	}
	return ""
}

// keyAt returns the longest key that begins at an index of the text, and the length of its spelling.
func (h hider) keyAt(text string, at int) (key string, length int) {
	for _, length := range slices.Backward(h.lengths) {
		end := at + length
		if end > len(text) || length < longKey && (insideWord(text, at) || insideWord(text, end)) {
			continue
		}
		if key, ok := h.keys[strings.ToLower(text[at:end])]; ok {
			return key, length
		}
	}
	return "", 0
}

// insideWord reports whether there is a letter or a digit on both sides of an index.
func insideWord(text string, at int) bool {
	isAlphanumeric := func(c byte) bool { return c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' }
	return at > 0 && at < len(text) && isAlphanumeric(text[at-1]) && isAlphanumeric(text[at])
}
