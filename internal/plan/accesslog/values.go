package accesslog

import "strings"

// shipperPenalty ranks a field that a log shipper has added below the fields of the server.
const shipperPenalty = 1000

// values holds what a line has for each role.
type values []value

type value struct {
	text string // empty if the line has no value
	from *field
	rank int
}

func (vs values) set(f *field, text string) {
	if text == "" || text == "-" {
		return
	}
	for _, u := range f.uses {
		if u.role == roleDuration && f.mayBeTime && len(text) > 9 && (isDigits(text) || strings.Contains(text, ":")) {
			continue // request_time can be a duration or a timestamp
		}
		if u.role == rolePath && namesLogFile(f, text) {
			u.rank += shipperPenalty
		}
		if v := &vs[u.role]; v.text == "" || u.rank < v.rank {
			*v = value{text, f, u.rank}
		}
	}
}

// name returns the name of the field that the value came from, if any.
func (v *value) name() string {
	if v.from == nil {
		return ""
	}
	return v.from.name
}

// namesLogFile reports whether a value may be the name of the log file, which Logstash puts in the field path.
func namesLogFile(f *field, text string) bool {
	return f != nil && f.name == "path" && strings.Contains(text, "log") && logFileName().MatchString(text)
}

var logFileName = lazyRegexp(`[._]log\b|^/var/log/`)
