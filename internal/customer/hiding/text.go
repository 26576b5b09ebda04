package hiding

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

const (
	quoted = `"(?:[^"\\]|\\.)*"`
	// afterLabel follows the name of an entity in a message.
	afterLabel = `(?::\d+:\d+)?: |$`
)

// Each pattern has the key as its first group. A text may have been cut off in the middle of a key.
var (
	inLabel  = regexp.MustCompile(`(?m)(?:^|: )client/(.+?)(?:` + afterLabel + `)`)
	inName   = regexp.MustCompile(`(?m)[/&"]client=([^&\n]+?)(?:&|` + afterLabel + `)`)
	inBody   = regexp.MustCompile(`"client":(` + quoted + `|".*$)`)
	inQuotes = regexp.MustCompile(`(` + quoted + `) contains literal quotes`)
	inPath   = regexp.MustCompile(`(?:^|\s)clients\.(` + quoted + `|[^.\s]*[^.\s:])`)
)

// Text replaces the keys in a message about the rules, such as a warning or the description of a change. It finds them
// in the names of entities, in the paths of fields, and in JSON bodies. It does not find them in free text.
func Text(text string, hide Func) string {
	hideLiteral := func(key string) string { return hideQuoted(key, hide) }
	if strings.Contains(text, string(schema.DomainEntity)) {
		text = hideDescriptorValues(text)
	}
	text = replaceGroup(inLabel, text, hideLiteral)
	text = replaceGroup(inQuotes, text, hideLiteral)
	text = replaceGroup(inPath, text, hideLiteral)
	text = replaceGroup(inName, text, func(escaped string) string {
		key := schema.ClientInName("client=" + escaped)
		if hide(key) == key {
			return escaped
		}
		return hide(key)
	})
	return replaceGroup(inBody, text, func(literal string) string {
		key := literal
		_ = json.Unmarshal([]byte(literal), &key) // it fails if the text was cut off
		if hide(key) == key || strings.HasPrefix(literal, `"~`) && key == literal {
			return literal
		}
		return strconv.Quote(hide(key))
	})
}

// hideQuoted replaces a key that may be in quotes.
func hideQuoted(text string, hide Func) string {
	key, err := strconv.Unquote(text)
	if err != nil {
		key = text
	}
	if key == schema.HiddenKey || hide(key) == key {
		return text
	}
	return hide(key)
}

// replaceGroup replaces the first group of each match.
func replaceGroup(pattern *regexp.Regexp, text string, replace func(string) string) string {
	for _, at := range slices.Backward(pattern.FindAllStringSubmatchIndex(text, -1)) {
		text = text[:at[2]] + replace(text[at[2]:at[3]]) + text[at[3]:]
	}
	return text
}

var (
	// unknownField matches the last part of a path, and fieldName what could be a misspelled field.
	unknownField = regexp.MustCompile(`(?:^|\.)(` + quoted + `|[^.]+)$`)
	fieldName    = regexp.MustCompile(`^[A-Za-z_]{1,16}$`)
	// bareValue matches a problem that quotes a value in the place of an entry or an address, as in blocked: [KEY].
	bareValue = regexp.MustCompile(`^(?:is )?(` + quoted + `|[^;]*\d[^;]*)(?:; it must be a (?:mapping|list)| ` + regexp.QuoteMeta(schema.NotANetwork) + `)`)
)

// Problems returns the error of a rule file without keys. The problems keep their positions, but lose their source
// lines. A key that is indented wrongly looks like an unknown field, so such a field is hidden too.
func Problems(bad *schema.Error) *schema.Error {
	hide := func(text string) string { return hideQuoted(text, Key) }
	hidden := &schema.Error{More: bad.More}
	for _, p := range bad.Problems {
		section, _, _ := strings.Cut(strings.ReplaceAll(p.Field, "[", "."), ".")
		if !slices.Contains([]string{"tiers", "accounts", "domains", "regions"}, section) {
			p.Source = ""
			p.Text = replaceGroup(bareValue, p.Text, hide)
		}
		if strings.HasPrefix(p.Text, "unknown ") {
			p.Field = replaceGroup(unknownField, p.Field, func(field string) string {
				if fieldName.MatchString(field) {
					return field
				}
				p.Source = ""
				return hide(field)
			})
		}
		if strings.Contains(p.Source, "client") { // JSON may have all sections in one line
			p.Source = ""
		}
		p.File = Text(p.File, Key) // the name of an entity, if the cluster has refused the file
		p.Field = Text(p.Field, Key)
		p.Text = Text(p.Text, Key)
		hidden.Problems = append(hidden.Problems, p)
	}
	return hidden
}
