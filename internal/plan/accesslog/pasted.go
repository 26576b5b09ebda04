package accesslog

import "strings"

var (
	commentLine = lazyRegexp(`(?m)^\s*#(?:\s.*)?\n`)
	// directive matches what comes before the pattern in a configuration file.
	directive = lazyRegexp(`^(?:` +
		`log_format\s+\S+\s+(?:escape=\w+\s+)?|(?:\w+\s+)?escape=\w+\s+` + // nginx
		`|(?i:LogFormat\s+|CustomLog\s+(?:"[^"]*"|\S+)\s+)` + // Apache
		`|log-format\s+` + // HAProxy
		`|(?:"?(?:[\w-]*[fF]ormat[\w-]*|inline_string)"?:\s+)+(?:[|>][+-]?\s+)?` + // YAML for Envoy, Istio and ingress-nginx
		`)`)
	quotedString  = lazyRegexp(`(?s)^(?:\s|#[^\n]*\n)*(?:'((?:[^'\\]|\\.)*)'|"((?:[^"\\]|\\.)*)")`)
	afterStrings  = lazyRegexp(`^[\s\w=!,;-]*(?:#.*)?$`) // Apache's nickname, a semicolon or a comment
	continuedLine = lazyRegexp(`\\\n`)
	foldedLine    = lazyRegexp(`\s*\n\s*`)
)

// readingsOf returns the patterns that a text from a server's configuration may stand for. There can
// be two, because quotes may belong either to the configuration or to the log.
func readingsOf(text string) []string {
	text = strings.ReplaceAll(text, "\r\n", "\n")
	text = commentLine().ReplaceAllString(text, "")
	text = continuedLine().ReplaceAllString(text, "")
	text = strings.TrimSpace(text)
	text = directive().ReplaceAllString(text, "")
	readings := []string{text}
	if joined, ok := joinStrings(text); ok {
		readings = append(readings, joined)
	}
	escapes := strings.NewReplacer(`\"`, `"`, `\'`, `'`, `\t`, "\t", `\n`, "", `\ `, " ", `\\`, `\`,
		"${HAPROXY_HTTP_LOG_FMT}", haproxyHTTP, "$HAPROXY_HTTP_LOG_FMT", haproxyHTTP)
	for i, reading := range readings {
		reading = foldedLine().ReplaceAllString(reading, " ")
		readings[i] = strings.TrimSpace(escapes.Replace(reading))
	}
	return readings
}

// joinStrings concatenates a series of quoted strings, as nginx does.
func joinStrings(text string) (joined string, ok bool) {
	for {
		m := quotedString().FindStringSubmatch(text)
		if m == nil {
			return joined, joined != "" && afterStrings().MatchString(text)
		}
		joined += m[1] + m[2]
		text = text[len(m[0]):]
	}
}

var memberName = lazyRegexp(`([\w@.-]+)["']?\s*:\s*["']?$`)

// jsonMembers maps the member names in a JSON or YAML pattern to their variables. Envoy writes the
// members of its json_format in any order, so its lines cannot be matched as text.
func jsonMembers(pattern string) map[string]variable {
	members := map[string]variable{}
	before, variables := splitPattern(pattern)
	for _, v := range variables {
		if m := memberName().FindStringSubmatch(before); m != nil {
			members[m[1]] = v
		}
		before = v.after
	}
	return members
}
