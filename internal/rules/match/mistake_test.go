package match_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// mistakes are ways to break one line. Each returns the line unchanged if it does not apply.
var mistakes = map[string]func(line string) string{
	"one space more": func(line string) string { return " " + line },
	"one space less": func(line string) string { return strings.TrimPrefix(line, " ") },
	"tab":            func(line string) string { return "\t" + strings.TrimLeft(line, " ") },
	"no colon":       func(line string) string { return strings.Replace(line, ":", "", 1) },
	"open quote":     func(line string) string { return dropLast(line, `"`) },
	"open list":      func(line string) string { return dropLast(line, "]") },
	"open mapping":   func(line string) string { return dropLast(line, "}") },
	"two commas":     func(line string) string { return strings.Replace(line, ",", ",,", 1) },
	"unknown alias":  func(line string) string { return strings.Replace(line, "*usual", "*other", 1) },
}

// dropLast removes the last occurrence of char, unless the line only closes brackets.
func dropLast(line, char string) string {
	i := strings.LastIndex(line, char)
	if i < 0 || strings.Trim(line, " ]},") == "" {
		return line
	}
	return line[:i] + line[i+1:]
}

var wellFormed = map[string]string{
	"block": `tiers:
  free:
    - name: "a"
      by: [client, ip]
      unlimited: true
    - name: b
      by: [ip]
      unlimited: true
  paid:
    - {name: "a", by: [ip], unlimited: true}
    - {name: "b", by: [client], unlimited: true}
clients:
  one:
    tier: "free"
    rules:
      - name: own
        unlimited: true
  two: {tier: paid}
  three:
    tier: free`,
	"Envoy": `domain: edge
descriptors:
  - key: a
    value: "x"
    rate_limit: &usual {unit: minute, requests_per_unit: 5}
  - key: b
    rate_limit: *usual
    descriptors:
      - key: "c"
        rate_limit:
          unit: hour
          requests_per_unit: 7
          replaces: [{name: x}]
  - key: d
    value: y`,
	"JSON": `{
  "tiers": {
    "free": [
      {"name": "a", "by": ["ip"], "unlimited": true},
      {"name": "b", "by": ["client"], "unlimited": true}
    ]
  },
  "clients": {
    "one": {"tier": "free"},
    "two": {
      "tier": "free",
      "rules": []
    },
    "three": {"tier": "free"}
  }
}`,
}

// leadsTo reports whether a problem is in the broken line or the next. A wrong indentation may only show at the
// block's next entry, and a missing bracket in JSON at the end of the text. The problem must then name that cause.
func leadsTo(p Problem, line int, mistake string) bool {
	switch {
	case p.Line == line || p.Line == line+1:
		return true
	case strings.HasPrefix(mistake, "one space"):
		return p.Line > line && strings.Contains(p.Text, "check the indentation")
	}
	return mistake == "open mapping" && strings.Contains(p.Text, "is not JSON: the text ends too early")
}

func TestErrorNamesTheBrokenLine(t *testing.T) {
	for form, file := range wellFormed {
		parse(t, file)
		lines := strings.Split(file, "\n")
		for name, mistake := range mistakes {
			for i, line := range lines {
				broken := slices.Clone(lines)
				broken[i] = mistake(line)
				for _, lineEnd := range []string{"\n", "\r\n"} {
					_, err := Parse("f", []byte(strings.Join(broken, lineEnd)))
					bad, refused := errors.AsType[*Error](err)
					if refused && !slices.ContainsFunc(bad.Problems, func(p Problem) bool { return leadsTo(p, i+1, name) }) {
						t.Errorf("%s, %s in line %d: %v", form, name, i+1, err)
					}
				}
			}
		}
	}
}

// An unclosed bracket swallows the clients after it, which must not be taken for one huge client.
func TestMistakeInLargeFile(t *testing.T) {
	n := longtest.Size(1100, 30_000)
	clients := func(format string) string { return strings.ReplaceAll(numbered(n, format), "\n,", "\n") }
	many := clients("  c%d: {tier: t}\n")
	for want, file := range map[string]string{
		"f:3:6: is not YAML: this { is not closed":                "tiers: {t: []}\nclients:\n  a: {tier: t\n" + many,
		"f:3:13: is not YAML: this quote is not closed":           "tiers: {t: []}\nclients:\n  a: {tier: \"t}\n" + many,
		fmt.Sprintf("f:%d:6: is not YAML: this { is not", n+3):    "tiers: {t: []}\nclients:\n" + many + "  a: {tier: t\n  b: {}\n",
		fmt.Sprintf("f:%d:3: clients.c0: appears twice", n+3):     "tiers: {t: []}\nclients:\n" + many + "  c0: {tier: t}\n",
		fmt.Sprintf("f:%d:1: clients: appears twice", n+3):        "tiers: {t: []}\nclients:\n" + many + "clients:\n  a: {tier: t}\n",
		"f:1:1: is not YAML: this { is not closed":                "{tiers: {t: []},\n clients: {\n  a: {tier: t,\n" + clients("  c%d: {tier: t},\n") + "}}",
		"is not JSON: the text ends too early; a closing bracket": "{\"tiers\": {\"t\": []},\n\"clients\": {\n  \"a\": {\"tier\": \"t\",\n" + clients("  \"c%d\": {\"tier\": \"t\"},\n") + "  \"z\": {\"tier\": \"t\"}}}",
	} {
		_, err := Parse("f", []byte(file))
		checkRefused(t, err, want)
	}
}

func TestTrailingCommaInJSON(t *testing.T) {
	const rule = `{"name": "a", "algorithm": "fixed_window", "limit": 1, "window_s": 1}`
	_, err := Parse("f", fmt.Appendf(nil, "{\"tiers\": {\"a\": [\n%s\n],\n}}", rule))
	checkRefused(t, err, "f:3:2: is not JSON")
	_, err = ParseClientBody("c", []byte("{\n\"tier\": \"a\",\n\n}"))
	checkRefused(t, err, "client/c:2:12: is not a single JSON value")
}

func TestSyntaxErrorHidesSecretKeys(t *testing.T) {
	_, err := Parse("f", []byte("tiers: {a: []}\nclients:\n  sk_live_1: {tier: a, secret: true\n"))
	if err == nil || strings.Contains(err.Error(), "sk_live") {
		t.Errorf("error %v", err)
	}
}
