package rules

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
					if refused && !slices.ContainsFunc(bad.Problems, func(p Problem) bool { return p.Line == i+1 }) {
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
	for name, file := range map[string]string{
		"block": "tiers: {t: []}\nclients:\n  a: {tier: t\n" + clients("  c%d: {tier: t}\n"),
		"flow":  "{tiers: {t: []},\n clients: {\n  a: {tier: t,\n" + clients("  c%d: {tier: t},\n") + "}}",
		"JSON":  "{\"tiers\": {\"t\": []},\n\"clients\": {\n  \"a\": {\"tier\": \"t\",\n" + clients("  \"c%d\": {\"tier\": \"t\"},\n") + "  \"z\": {\"tier\": \"t\"}}}",
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Parse("f", []byte(file))
			checkRefused(t, err, "f:3:")
			checkRefused(t, err, "this { is not closed")
		})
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
