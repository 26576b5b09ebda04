package accesslog

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// A variable is a field as a pattern declares it.
type variable struct {
	source     string // as written, such as %{Referer}i
	name       string // in the style of nginx, such as http_referer
	timeFormat string // in strftime syntax
	after      string // the text up to the next variable
}

var (
	nginxVariable   = lazyRegexp(`\$(?:\{(\w+)\}|(\w+))`)
	apacheVariable  = lazyRegexp(`%[<>!,\d]*(?:\{([^}]*)\})?[<>]?(\^\w\w|[a-zA-Z])`)
	envoyVariable   = lazyRegexp(`%([A-Z][A-Z_\d]{2,})(?:\((.*?)\))?(?::\d+)?%`)
	haproxyVariable = lazyRegexp(`%(?:\{([^}]*)\})?(?:([a-zA-Z]+)|\[([^\]]*)\])`)
	haproxySign     = lazyRegexp(`%(?:ci|tr|ST|H[MUP])\b|%\{[+-][QE]|%\[`)
)

// splitPattern returns the text before the first variable, and the variables.
func splitPattern(text string) (prefix string, variables []variable) {
	switch {
	case haproxySign().MatchString(text):
		text = strings.NewReplacer("%Ts.%ms", "%Ts", "%Ts%ms", "%Ts").Replace(quoteHAProxy(text))
		return splitAt(haproxyVariable(), text, fromHAProxy)
	case envoyVariable().MatchString(text):
		return splitAt(envoyVariable(), text, fromEnvoy)
	case nginxVariable().MatchString(text):
		return splitAt(nginxVariable(), text, func(m []string) variable { return variable{name: m[1] + m[2]} })
	}
	prefix, variables = splitAt(apacheVariable(), strings.ReplaceAll(text, "%t", "[%t]"), fromApache)
	return prefix, mergeTimes(variables)
}

func splitAt(syntax *regexp.Regexp, text string, convert func(match []string) variable) (prefix string, variables []variable) {
	literals := syntax.Split(text, -1)
	for i, m := range syntax.FindAllStringSubmatch(text, -1) {
		v := convert(m)
		v.source = m[0]
		v.name = normal(v.name)
		v.after = strings.ReplaceAll(literals[i+1], "%%", "%")
		variables = append(variables, v)
	}
	return literals[0], variables
}

var (
	envoyFraction = lazyRegexp(`%E?[\d*]f`)
	envoySeconds  = lazyRegexp(`%E[\d*]S`)
)

func fromEnvoy(m []string) variable {
	command, argument := m[1], m[2]
	header, otherwise, _ := strings.Cut(argument, "?")
	switch command {
	case "REQ", "REQUEST_HEADER", "REQ_WITHOUT_QUERY":
		if strings.EqualFold(otherwise, ":path") {
			return variable{name: "path"}
		}
		return variable{name: "http_" + normal(header)}
	case "RESP", "RESPONSE_HEADER":
		return variable{name: "sent_http_" + header}
	case "PATH":
		return variable{name: "path"}
	case "DURATION":
		return variable{name: "duration_ms"}
	case "START_TIME", "START_TIME_LOCAL":
		argument = envoyFraction().ReplaceAllString(argument, "%f")
		return variable{name: "start_time", timeFormat: envoySeconds().ReplaceAllString(argument, "%S.%f")}
	}
	return variable{name: command + "_" + argument}
}

var apacheNames = map[string]string{
	"h": "remote_addr", "a": "remote_addr", "u": "remote_user", "r": "request", "s": "status", "m": "request_method", "U": "uri",
	"q": "query_string", "D": "duration_us", "T": "duration_s", "v": "host", "b": "body_bytes_sent", "B": "body_bytes_sent",
}

func fromApache(m []string) variable {
	argument, letter := m[1], m[2]
	switch {
	case letter == "i":
		return variable{name: "http_" + argument}
	case letter == "o":
		return variable{name: "sent_http_" + argument}
	case letter == "t":
		return apacheTime(argument)
	case letter == "T" && argument != "":
		return variable{name: "duration_" + argument}
	case letter == "a" && argument == "c":
		return variable{name: "peer_addr"}
	}
	return variable{name: cmp.Or(apacheNames[letter], argument+" "+letter)}
}

func apacheTime(argument string) variable {
	v := variable{name: "received"}
	argument, isEnd := strings.CutPrefix(strings.TrimPrefix(argument, "begin:"), "end:")
	if isEnd {
		v.name = "time"
	}
	if strings.HasSuffix(argument, "_frac") {
		v.timeFormat = "%f"
	} else if strings.Contains(argument, "%") {
		v.timeFormat = argument
	}
	return v
}

// mergeTimes joins the pieces of a timestamp such as %{%F %T}t.%{msec_frac}t %{%z}t.
func mergeTimes(variables []variable) (merged []variable) {
	for _, v := range variables {
		if len(merged) == 0 || !continuesTime(merged[len(merged)-1], v) {
			merged = append(merged, v)
			continue
		}
		last := &merged[len(merged)-1]
		if last.timeFormat != "" {
			last.timeFormat += last.after + v.timeFormat
		}
		last.after = v.after
	}
	return merged
}

func continuesTime(first, next variable) bool {
	adjacent := first.name == next.name && len(first.after) <= 1
	return adjacent && (next.timeFormat == "%f" || first.timeFormat != "" && next.timeFormat != "")
}

// The variables for HAProxy's captured headers. HAProxy omits them if it captures nothing.
const (
	requestCaptures  = "request_captures"
	responseCaptures = "response_captures"
)

var haproxyNames = map[string]string{
	"ci": "remote_addr", "src": "remote_addr", "cp": "remote_port", "src_port": "remote_port",
	"tr": "start_time", "t": "received", "trg": "accept_date", "trl": "accept_date", "T": "accept_date", "Tl": "accept_date",
	"Ts": "accept_date", "Ta": "duration_ms", "Tt": "elapsed_ms", "ST": "status", "B": "bytes_sent", "U": "bytes_received",
	"r": "request", "HM": "method", "HU": "request_uri", "HP": "path", "HPO": "path", "HQ": "query_string",
	"capture.req.method": "method", "capture.req.uri": "request_uri",
	"f": "frontend", "ft": "frontend", "b": "backend", "s": "server", "ts": "termination_state", "tsc": "termination_state",
	"hr": requestCaptures, "hs": responseCaptures,
}

var haproxyHeader = lazyRegexp(`^(?:req\.)?f?hdr(?:_ip)?\(([^,)]+)`)

func fromHAProxy(m []string) variable {
	if header := haproxyHeader().FindStringSubmatch(m[3]); header != nil {
		return variable{name: "http_" + header[1]}
	}
	var index int
	if _, err := fmt.Sscanf(m[3], "capture.req.hdr(%d)", &index); err == nil {
		return variable{name: fmt.Sprint("capture", index+1)}
	}
	name, _, _ := strings.Cut(m[2]+m[3], ",") // converters follow the comma
	return variable{name: cmp.Or(haproxyNames[name], name)}
}

// haproxyNumbers are the variables that HAProxy never puts in quotes.
const haproxyNumbers = "B ST T TR Ta Tc Td Th Ti Tl Tq Tr Ts Tt Tu Tw U ac bc bp bq cp fc fp lc ms pid rc rt sc sp sq t tr trg trl"

// quoteHAProxy writes out the quotes that the option +Q asks for. %{+Q}o sets it for all later variables.
func quoteHAProxy(text string) string {
	quoteAll := false
	return strings.TrimSpace(haproxyVariable().ReplaceAllStringFunc(text, func(source string) string {
		m := haproxyVariable().FindStringSubmatch(source)
		options, name := m[1], m[2]
		quoted := strings.Contains(options, "+Q") || quoteAll && !strings.Contains(options, "-Q")
		switch {
		case name == "o":
			quoteAll = quoted
			return ""
		case quoted && !listed(name, haproxyNumbers+" hr hs hrl hsl ts tsc"):
			return `"` + source + `"`
		}
		return source
	}))
}
