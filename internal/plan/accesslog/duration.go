package accesslog

import (
	"strings"
	"time"
)

// longestRequest bounds a duration.
const longestRequest = 7 * 24 * time.Hour

// ParseUnit returns the unit with a name such as "ms" or "seconds", or 0 if there is no such unit.
func ParseUnit(name string) time.Duration {
	switch strings.ToLower(strings.TrimSpace(name)) {
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "ms", "msec", "milli", "millis", "millisecond", "milliseconds":
		return time.Millisecond
	case "us", "µs", "μs", "usec", "micro", "micros", "microsecond", "microseconds":
		return time.Microsecond
	case "ns", "nsec", "nano", "nanos", "nanosecond", "nanoseconds":
		return time.Nanosecond
	}
	return 0
}

var camelCase = lazyRegexp(`([a-z])([A-Z])`)

// unitInName returns the unit at the end of a name such as latency_ms, durationMs or "Time (s)", or 0.
func unitInName(name string) time.Duration {
	words := normal(camelCase().ReplaceAllString(name, "${1}_$2"))
	return ParseUnit(words[strings.LastIndexByte(words, '_')+1:])
}

// timing sets the duration of r, and moves its time from the logged time to the start of the request.
func (p *parser) timing(r *Request) {
	stamp := &p.values[roleTime]
	if p.format.server == "" && stamp.name() == "start_time" && p.values[roleStatus].name() == "response_code" {
		p.format.server = envoy
	}
	r.Duration = p.duration(r.Time)
	switch {
	case r.Duration == 0, stamp.from.isStart, p.format.server == envoy, p.format.server == google:
	case r.Time%int64(time.Second) == 0 && !strings.Contains(stamp.text, ".0") && !looksLikeEpoch(stamp.text):
		// The request ended at some point during this second. Subtracting a few milliseconds would
		// move nearly every request into the second before.
		r.Time -= int64(r.Duration.Truncate(time.Second))
	default:
		r.Time -= int64(r.Duration)
	}
}

// duration returns how long the request took, or 0 if that is not known.
func (p *parser) duration(logged int64) time.Duration {
	if v := &p.values[roleDuration]; v.text != "" && v.from != p.values[roleTime].from {
		return p.parseDuration(v)
	}
	if seconds, ok := p.sumOfPhases(); ok {
		return p.bounded(seconds * float64(time.Second))
	}
	end := &p.values[roleEnd]
	if end.text == "" || p.format.server != cloudflare && p.values[roleTargetPhase].text == "" {
		return 0
	}
	ended, _ := p.clock.parse(end.text, "", p.clock.zone)
	return p.bounded(float64(ended - logged))
}

// sumOfPhases adds up the three durations of an AWS load balancer. They are -1 if the target did not answer.
func (p *parser) sumOfPhases() (seconds float64, ok bool) {
	for _, v := range p.values[roleRequestPhase : roleResponsePhase+1] {
		if v.text == "" {
			return 0, false
		}
		n, err := parseNumber(v.text)
		if err != nil || n < 0 {
			return 0, false
		}
		seconds += n
	}
	return seconds, true
}

func (p *parser) parseDuration(v *value) time.Duration {
	if !isDigit(v.text[len(v.text)-1]) {
		d, err := time.ParseDuration(strings.ReplaceAll(v.text, " ", ""))
		if err != nil {
			p.doubt(badDuration)
		}
		return p.bounded(float64(d))
	}
	n, err := parseNumber(v.text)
	mayBeThousands := len(v.text) > 4 && v.text[len(v.text)-4] == ',' && v.text[0] != '0' && p.state.header.separator != ';'
	if err != nil || mayBeThousands {
		p.doubt(badDuration)
		return 0
	}
	unit := v.from.unit
	if unit == 0 {
		unit = p.impliedUnit(v)
	}
	if unit == 0 && n > 0 {
		p.doubt(unknownUnit)
	}
	return p.bounded(n * float64(unit))
}

// impliedUnit returns the unit that a server uses for a field, or 0 if the unit is not certain.
func (p *parser) impliedUnit(v *value) time.Duration {
	f := p.format
	_, decimals, _ := strings.Cut(v.text, ".")
	switch name := v.from.name; {
	case name == "request_time" && (f.server == nginx || len(decimals) == 3 || decimals != "" && p.values[roleAddress].name() == "remote_addr"):
		return time.Second
	case name == "duration" && f.server == caddy && !isDigits(v.text): // Caddy writes other units as whole numbers
		return time.Second
	case name == "time_taken" && (f.server == cloudFront || f.name == w3cFormat && decimals != ""):
		return time.Second
	case name == "time_taken" && f.server == iis, name == "duration" && f.server == envoy, name == "latencies_request":
		return time.Millisecond
	case name == "duration" && f.server == traefik:
		return time.Nanosecond
	}
	return 0
}

func (p *parser) bounded(nanoseconds float64) time.Duration {
	if nanoseconds >= float64(longestRequest) {
		p.doubt(badDuration)
		return 0
	}
	return time.Duration(max(nanoseconds, 0)).Round(time.Microsecond)
}
