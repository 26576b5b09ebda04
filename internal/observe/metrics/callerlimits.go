package metrics

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// maxLimitNames is how many limits in code have series of their own. Callers choose the names, so there must be a bound.
	maxLimitNames = 100
	// otherLimits is the label of all further limits.
	otherLimits = "*"
)

// limitCounts counts the checks of one limit by their verdicts.
type limitCounts struct {
	by               [decisions]counter
	fallback, leased counter
}

func (l *limitCounts) inc(outcome int, source limit.Source, stripe int) {
	l.by[outcome].inc(stripe)
	switch source {
	case limit.SourceFallback:
		l.fallback.inc(stripe)
	case limit.SourceLease:
		l.leased.inc(stripe)
	}
}

// callerLimits counts the checks of the limits that callers send, by name. The zero value is ready to use.
type callerLimits struct {
	adding sync.Mutex
	byName atomic.Pointer[map[string]*limitCounts] // replaced as a whole, so that checks take no lock
}

func (c *callerLimits) current() map[string]*limitCounts {
	if byName := c.byName.Load(); byName != nil {
		return *byName
	}
	return nil
}

// find returns the counts for a name, or nil if they have yet to be added.
func (c *callerLimits) find(name string) *limitCounts {
	byName := c.current()
	counts := byName[name]
	if counts == nil && len(byName) > maxLimitNames {
		return byName[otherLimits]
	}
	return counts
}

// of finds or adds the counts for a name.
func (c *callerLimits) of(name string) *limitCounts {
	if counts := c.find(name); counts != nil {
		return counts
	}
	c.adding.Lock()
	defer c.adding.Unlock()
	if counts := c.find(name); counts != nil {
		return counts
	}
	byName := map[string]*limitCounts{otherLimits: new(limitCounts)}
	maps.Copy(byName, c.current())
	if name != otherLimits {
		byName[strings.Clone(name)] = new(limitCounts) // the name may be part of a large message
	}
	c.byName.Store(&byName)
	return byName[name]
}

// setTotals gives each name its own entry in totals. The entry of all limits in code keeps only the further names.
func (c *callerLimits) setTotals(totals map[string]status.Counts) {
	for name, l := range c.current() {
		rule := algorithm.Rule{Tier: limit.CallerTier, Name: name}
		totals[rule.FullName()] = status.Counts{
			Allowed: l.by[allowed].sum(), Denied: l.by[denied].sum(), ShadowDenied: l.by[shadowDenied].sum(),
			Fallback: l.fallback.sum(), Leased: l.leased.sum(),
		}
	}
}

func (c *callerLimits) metric() *meter.Metric {
	return meter.Counters("ringlimit_caller_limit_checks_total",
		"Number of checks of limits in code, by the limit's name. The verdict label is allowed, denied or shadow_denied (over a limit that is not enforced). The first 100 names that the node sees after its start have series of their own, and all further names share the label *.",
		[]string{"limit", "verdict"}, c.addSeries)
}

func (c *callerLimits) addSeries(s *meter.Scrape) {
	for name, counts := range c.current() {
		for outcome, verdict := range verdictLabels {
			s.Add(float64(counts.by[outcome].sum()), name, verdict)
		}
	}
}
