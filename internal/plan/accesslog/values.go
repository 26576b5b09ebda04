package accesslog

import (
	"strings"
	"time"
)

// unlikelyPenalty ranks a field last if its value does not suit the role.
const unlikelyPenalty = 1000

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
		if u.role == roleDuration && f.holdsTimestamp(text) {
			continue
		}
		known, next := &vs[u.role], value{text, f, u.rank}
		if known.text == "" || next.rankAs(u.role) < known.rankAs(u.role) {
			*known = next
		}
	}
}

// rankAs returns the rank of a value, with a penalty if its text does not suit the role.
func (v *value) rankAs(role int) int {
	if role == roleTime && v.from.mayHoldQuantity(v.text) || role == rolePath && namesLogFile(v.from, v.text) {
		return v.rank + unlikelyPenalty
	}
	return v.rank
}

// The lengths of a current Unix time in seconds and in milliseconds.
const (
	epochDigits      = 10
	epochMilliDigits = 13
)

// holdsTimestamp reports whether a field such as request_time has a timestamp instead of a duration.
func (f *field) holdsTimestamp(text string) bool {
	digits := epochDigits
	if f.unit == time.Nanosecond { // one second already has ten digits
		digits = epochMilliDigits
	}
	return f.mayBeTime && len(text) >= digits && (isDigits(text[:digits]) || strings.Contains(text, ":"))
}

// mayHoldQuantity reports whether a field such as time or received may have a duration or a size
// instead of a timestamp.
func (f *field) mayHoldQuantity(text string) bool {
	if f.mayBeTime {
		// A shorter number could be a duration in nanoseconds, and 0:00:01 is a duration in Python.
		return len(text) < epochMilliDigits || !f.holdsTimestamp(text) || isTimeOfDay(text)
	}
	if strings.Contains(text, ":") {
		return false
	}
	whole, fraction, _ := strings.Cut(text, ".")
	if len(whole) >= epochDigits {
		return false
	}
	const unitLetters = " nµums"
	return isDigits(strings.TrimRight(whole+fraction, unitLetters))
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
