package accesslog

import (
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/itchyny/timefmt-go"
)

// A value outside these years is not taken for a timestamp.
const (
	firstYear = 1990
	lastYear  = 2099
)

// layouts lists the unambiguous spellings of a time. Each also accepts fractions of a second.
var layouts = sync.OnceValue(func() []string {
	all := []string{"02/Jan/2006:15:04:05 -0700", time.RFC3339, time.UnixDate, time.RubyDate, "Mon Jan 2 2006 15:04:05 GMT-0700"}
	for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " -0700 MST", " MST"} {
		for _, local := range []string{
			"2006-01-02T15:04:05", time.DateTime, "2006-01-02 3:04:05 PM", "2006/1/2 15:04:05", "20060102T150405", "20060102150405",
			"2/Jan/2006:15:04:05", "2/Jan/2006 15:04:05", "2-Jan-2006 15:04:05", "2 Jan 2006 15:04:05", "2.1.2006 15:04:05",
			"Mon, 2 Jan 2006 15:04:05", time.ANSIC, "Jan 2 2006 15:04:05", "Jan 2, 2006 15:04:05", "Jan 2, 2006 @ 15:04:05",
			"Jan 2, 2006 3:04:05 PM", "Jan 2, 2006, 3:04:05 PM",
		} {
			all = append(all, local+zone)
		}
	}
	return all
})

// clock parses timestamps. It remembers the latest result, because consecutive lines often share it.
type clock struct {
	zone   *time.Location
	format string // the user's strftime format
	layout int    // index of the layout that matched last

	text   string
	inZone *time.Location
	time   int64
}

// parse returns Unix nanoseconds, truncated to microseconds. declared is the strftime format that the
// field's pattern gives, if any.
func (c *clock) parse(text, declared string, zone *time.Location) (int64, bool) {
	if text != c.text || zone != c.inZone {
		c.text, c.inZone, c.time = text, zone, 0
		if t := c.parseAny(text, declared); plausible(t) {
			c.time = t.UnixMicro() * int64(time.Microsecond)
		}
	}
	return c.time, c.time != 0
}

func plausible(t time.Time) bool {
	year := t.Year()
	return year >= firstYear && year <= lastYear
}

func (c *clock) parseAny(text, declared string) time.Time {
	const shortest, longest = 9, 96
	if len(text) < shortest || len(text) > longest {
		return time.Time{}
	}
	if text[0] == '[' || text[0] == ' ' || text[len(text)-1] == ' ' {
		text = strings.Trim(text, "[] ")
	}
	if len(text) > len(time.RFC3339Nano) || strings.HasSuffix(text, "]") {
		text = afterOffset().ReplaceAllString(text, "$1")
	}
	for _, format := range [...]string{c.format, declared} {
		if format == "" {
			continue
		}
		if t, err := timefmt.ParseInLocation(text, strings.Trim(format, "[] "), c.inZone); err == nil && plausible(t) && c.knowsZone(t) {
			return t
		}
	}
	if t, ok := parseEpoch(text); ok {
		return t
	}
	all := layouts()
	for i := range all {
		index := (c.layout + i) % len(all)
		if t, err := time.ParseInLocation(all[index], text, c.inZone); err == nil && c.knowsZone(t) {
			c.layout = index
			return t
		}
	}
	return time.Time{}
}

// knowsZone rejects an unknown abbreviation such as CST, which package time would treat as UTC.
func (c *clock) knowsZone(t time.Time) bool {
	if t.Location() == c.inZone {
		return true
	}
	name, offset := t.Zone()
	return name == "" || name == "UTC" || name == "GMT" || offset != 0 && !strings.HasPrefix(name, "GMT")
}

// parseEpoch reads seconds, milliseconds, microseconds or nanoseconds since 1970. Only one of these
// units gives a plausible year.
func parseEpoch(text string) (time.Time, bool) {
	if !looksLikeEpoch(text) {
		return time.Time{}, false
	}
	n, err := parseNumber(text)
	if err != nil {
		return time.Time{}, false
	}
	const tooLate = 5e15 // microseconds, in the year 2128
	for _, microseconds := range [...]float64{1e6, 1e3, 1, 1e-3} {
		if us := n * microseconds; us < tooLate {
			t := time.UnixMicro(int64(us + 0.5)).UTC()
			return t, plausible(t)
		}
	}
	return time.Time{}, false
}

func looksLikeEpoch(text string) bool {
	return len(text) >= 9 && (isDigits(text[:9]) || text[1] == '.' && isDigits(text[2:9]))
}

// timestamp returns the time that the current line has, or the reason why it has none.
func (p *parser) timestamp() (logged int64, why string) {
	v := &p.values[roleTime]
	if start := &p.values[roleKongStart]; start.text != "" && p.format.server == kong && p.options.Time == "" {
		*v = *start
	}
	if v.text == "" {
		return 0, noTimeField
	}
	text := v.text
	if date := p.values[roleDate].text; date != "" && isTimeOfDay(text) {
		text = date + " " + text
	}
	zone := p.clock.zone
	isW3C := p.format.name == w3cFormat || p.format.server == cloudFront || p.format.server == iis
	if isW3C && v.name() != "time_local" || strings.HasSuffix(v.name(), "utc") {
		zone = time.UTC
	}
	logged, ok := p.clock.parse(text, v.from.timeFormat, zone)
	if shipped := p.values[roleShipperTime]; !ok && shipped.text != "" && shipped.from != v.from {
		*v = shipped
		c := p.clock // a copy, so that p.clock keeps the failed parse cached
		logged, ok = c.parse(v.text, "", zone)
		p.doubt(shipperTime)
	}
	switch {
	case ok:
		return logged, ""
	case dayOrMonthFirst().MatchString(text) && p.clock.format == "":
		return 0, ambiguousDate
	case zoneAbbreviation().MatchString(text):
		return 0, unknownZone
	}
	return 0, noTime
}

var (
	// afterOffset matches what Java, JavaScript and Go print after the UTC offset.
	afterOffset      = lazyRegexp(`([+-]\d\d:?\d\d|Z)(?:\[.*\]| \(.*\)| \w+ m=\S+)$`)
	dayOrMonthFirst  = lazyRegexp(`^\d\d?[/-]\d\d?[/-]\d\d`)
	zoneAbbreviation = lazyRegexp(`:\d\d[.\d]* [A-Z]{1,3}[^M\W]T\b`)
)

// lazyRegexp compiles an expression on first use, so that other commands do not pay for it.
func lazyRegexp(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}

func isTimeOfDay(text string) bool { return len(text) > 2 && (text[1] == ':' || text[2] == ':') }
