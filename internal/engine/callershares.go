package engine

import (
	"strings"
	"time"
	"unicode"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// callerShare is how many limits an application can count on when others have filled the table.
	callerShare = 256
	// exactWindows is how many limits a name may have before the windows of its new rules are rounded.
	exactWindows = 16
)

// callerShares counts who uses the table of callers' limits.
type callerShares struct {
	byName        map[string]int
	byApplication map[string]int
	byRule        map[algorithm.RuleID]*ruleNames
}

// ruleNames counts the names that have one rule.
type ruleNames struct {
	byApplication map[string]int
	all           int
	most          int // of one application
}

func newCallerShares() callerShares {
	return callerShares{byName: map[string]int{}, byApplication: map[string]int{}, byRule: map[algorithm.RuleID]*ruleNames{}}
}

// applicationOf returns the first word of a limit's name, which stands for the application that sends the limit.
func applicationOf(name string) string {
	if end := strings.IndexFunc(name, func(r rune) bool { return !unicode.IsLetter(r) }); end >= 0 {
		return name[:end]
	}
	return name
}

func (s *callerShares) add(name string, rule algorithm.RuleID) {
	application := applicationOf(name)
	s.byName[name]++
	s.byApplication[application]++
	names := s.byRule[rule]
	if names == nil {
		names = &ruleNames{byApplication: map[string]int{}}
		s.byRule[rule] = names
	}
	names.all++
	names.byApplication[application]++
	names.most = max(names.most, names.byApplication[application])
}

// excess says why a new limit is beyond its application's share, or returns "" if it is not.
func (s *callerShares) excess(name string, rule algorithm.RuleID) string {
	application := applicationOf(name)
	switch names := s.byRule[rule]; {
	case s.byName[name] >= callerShare:
		return `the limit "` + name + `" has too many different values; use fewer different windows`
	case s.byApplication[application] >= callerShare:
		return `too many limits have a name whose first word is "` + application + `"; put what varies by client into the key`
	case names != nil && names.all-names.most >= callerShare: // names that have no word in common, such as ids
		return "too many limits differ from this one only in their names; put what varies by client into the key"
	}
	return ""
}

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// windowSteps are chosen so that usual windows, such as a minute or a week, need no rounding.
var windowSteps = [...]time.Duration{
	time.Millisecond, 2 * time.Millisecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 5 * time.Second / 2, 5 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 5 * time.Minute / 2, 5 * time.Minute, 15 * time.Minute, 30 * time.Minute,
	time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour,
	day, 2 * day, 5 * day, 10 * day, 30 * day, 73 * day, year / 2, year, 2 * year, 5 * year, 10 * year,
}

// roundWindow rounds a valid window up by at most a quarter, to one of fewer than callerShare values.
func roundWindow(window time.Duration) time.Duration {
	step := windowSteps[0]
	for _, longer := range windowSteps {
		if longer <= window/4 {
			step = longer
		}
	}
	return min((window+step-1)/step*step, limit.MaxWindow)
}
