// Package duration parses the durations that people write in flags, settings, rules and requests.
package duration

import (
	"fmt"
	"math"
	"strings"
	"time"
)

const numberChars = "0123456789."

// Parse is like [time.ParseDuration], but also accepts the units d (24 hours) and w (7 days), as in 2w, 1.5d or 1d12h.
func Parse(text string) (time.Duration, error) {
	if !hasLongUnit(text) {
		return time.ParseDuration(text)
	}
	rest, negative := strings.CutPrefix(text, "-")
	if !negative {
		rest = strings.TrimPrefix(rest, "+")
	}
	var total time.Duration
	for rest != "" {
		var number, unit string
		number, unit, rest = cutTerm(rest)
		term, ok := parseTerm(number, unit)
		if !ok || term > math.MaxInt64-total {
			return 0, fmt.Errorf("invalid duration %.64q", text)
		}
		total += term
	}
	if negative {
		return -total, nil
	}
	return total, nil
}

// Standard rewrites a duration with days or weeks so that [time.ParseDuration] accepts it: 7d becomes 168h. It returns
// any other text unchanged. Use it for text that is stored or sent to other nodes, so that equal rules have equal text in every release.
func Standard(text string) string {
	d, err := Parse(text)
	switch {
	case err != nil || !hasLongUnit(text):
		return text
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return d.String()
}

// Text returns a duration as people write it: 1h, not 1h0m0s.
func Text(d time.Duration) string {
	if d%time.Minute != 0 {
		return d.String()
	}
	return strings.Replace(strings.TrimSuffix(d.String(), "0s"), "h0m", "h", 1)
}

func hasLongUnit(text string) bool { return strings.ContainsAny(text, "dw") }

// cutTerm splits off the first number and its unit.
func cutTerm(text string) (number, unit, rest string) {
	rest = strings.TrimLeft(text, numberChars)
	number = text[:len(text)-len(rest)]
	end := strings.IndexAny(rest, numberChars)
	if end < 0 {
		end = len(rest)
	}
	return number, rest[:end], rest[end:]
}

func parseTerm(number, unit string) (time.Duration, bool) {
	factor := time.Duration(1)
	switch unit {
	case "":
		return 0, false
	case "d":
		unit, factor = "h", 24
	case "w":
		unit, factor = "h", 7*24
	}
	d, err := time.ParseDuration(number + unit)
	return d * factor, err == nil && d <= math.MaxInt64/factor
}
