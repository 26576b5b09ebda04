package metrics

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// checks counts verdicts by rule, verdict and source. The series of each is looked up
// once, since to look labels up costs more than to decide. It begins with the first check:
// of ten thousand rules a node may never meet most.
type checks struct {
	borrows bool
	series  *counterVec
	settled *counterVec
	callers callerLimits
	rules   atomic.Pointer[ruleCounts]          // in force
	label   atomic.Pointer[func(string) string] // see SetRuleLabel
	turn    atomic.Uint32                       // the stripes are given out in turn
}

func newChecks(borrows bool) *checks {
	c := &checks{borrows: borrows, settled: newSettled(), series: newCounterVec("ringlimit_checks_total", "Number of checks. The rule label names the tier and the rule, as in free/hourly. A client's own rule has no tier, as in /hourly. The verdict label is allowed, denied or shadow_denied (over a limit that is not enforced). The source label is owner (this node decided), forwarded (another node decided), lease (this node used borrowed quota), deny_cache (a cached denial) or fallback (on_failure decided). The source label is empty if the request lacked a value that the rule needs, such as an attribute.",
		"rule", "verdict", "source")}
	c.RulesChanged()
	return c
}

// SetRuleLabel sets the function that turns the full name of a rule into its label, for series that begin later.
// Different names must get different labels.
func (c *checks) SetRuleLabel(label func(fullName string) string) { c.label.Store(&label) }

// RuleLabel returns the label of the rule with this full name. By default it is the name itself.
func (c *checks) RuleLabel(fullName string) string {
	label := c.label.Load()
	if label == nil {
		return fullName
	}
	return (*label)(fullName)
}

// Stripe is for a goroutine, or for something pooled, that is about to count: it counts
// in a part of each counter that few others use.
func (c *checks) Stripe() int { return int(c.turn.Add(1) % stripes) }

// Decided counts a verdict of each of the request's limits, on the caller's stripe. A
// request that no rule matches is not limited, and not counted.
func (c *checks) Decided(v *limit.Verdict, stripe int) {
	if limits := v.Limits(); limits != nil {
		for i := range limits {
			if l := &limits[i]; !l.Allowed || l.Source != limit.NoSource { // else nobody was asked
				c.count(l, stripe)
			}
		}
		return
	}
	if v.Rule != nil {
		c.count(v, stripe)
	}
}

func (c *checks) count(v *limit.Verdict, stripe int) {
	outcome := outcomeOf(algorithm.RuleOf(v.Rule), v.Allowed)
	at := &c.rules.Load().of(algorithm.RuleOf(v.Rule)).by[outcome][v.Source]
	series := at.Load()
	if series == nil {
		series = c.series.of(c.labelsOf(algorithm.RuleOf(v.Rule), outcome, v.Source)) // all callers get the same one
		at.Store(series)
	}
	series.inc(stripe)
	if v.Rule.Tier == limit.CallerTier {
		c.callers.of(v.Rule.Name).inc(outcome, v.Source, stripe)
	}
	if verdicts.Near(v) {
		series.by[stripe%stripes].near.Add(1)
	}
}

// RulesChanged lets go of the rules that were in force. What was counted by them
// stays visible: it was counted.
func (c *checks) RulesChanged() { c.rules.Store(new(ruleCounts)) }

// ForgetRules is like RulesChanged for some rules only. The checks of all other rules keep their
// fast path.
func (c *checks) ForgetRules(rules []*algorithm.Rule) {
	counts := c.rules.Load()
	for _, r := range rules {
		counts.all.Delete(r)
		counts.near[uint64(r.ID())%uint64(len(counts.near))].Store(nil)
	}
}

// maxBegun is how many rules have series before their first check. The rules that
// thousands of clients have of their own mostly share their names; if they do not,
// tiers go first.
const maxBegun = 1000

// RulesKnown has the series of these rules begin. Those denying refuse, without asking
// anybody, a request that lacks what they count by.
func (c *checks) RulesKnown(rules, denying []*algorithm.Rule) {
	begun, settled, names := map[checkLabels]bool{}, map[checkLabels]bool{}, map[string]bool{}
	for _, r := range rules {
		if names[r.FullName()] = true; len(names) > maxBegun {
			break
		}
		if r.Estimate > 0 {
			settled[c.settledLabels(r, less)], settled[c.settledLabels(r, more)] = true, true
		}
		if c.borrows && r.LeaseTick() > 0 && !r.Quiet {
			begun[c.labelsOf(r, allowed, limit.SourceLease)] = true
		}
		for source := limit.SourceOwner; source <= limit.SourceFallback; source++ {
			begun[c.labelsOf(r, outcomeOf(r, false), source)] = true
			if source != limit.SourceDenyCache && !r.Quiet { // it admits nobody, and no verdict says that a quiet limit has
				begun[c.labelsOf(r, allowed, source)] = true
			}
		}
	}
	for _, r := range denying {
		if names[r.FullName()] {
			begun[c.labelsOf(r, outcomeOf(r, false), limit.NoSource)] = true
		}
	}
	if gone := c.settled.expect(settled); c.series.expect(begun) || gone {
		c.RulesChanged()
	}
}

const (
	denied = iota
	allowed
	shadowDenied // a sum of what was denied must not include it
	decisions
)

// verdictLabels has the label of each outcome.
var verdictLabels = [decisions]string{denied: "denied", allowed: "allowed", shadowDenied: "shadow_denied"}

// outcomeOf returns the outcome under which a verdict of r is counted.
func outcomeOf(r *algorithm.Rule, isAllowed bool) int {
	switch {
	case isAllowed:
		return allowed
	case r.Shadow:
		return shadowDenied
	}
	return denied
}

// labelsOf are those of such verdicts of r.
func (c *checks) labelsOf(r *algorithm.Rule, outcome int, source limit.Source) checkLabels {
	name := r.ForMetrics().FullName()
	return checkLabels{name: name, rule: c.RuleLabel(name), verdict: verdictLabels[outcome], source: source.String()}
}

// ruleCounts finds what counts a rule's verdicts.
type ruleCounts struct {
	// near has some of the rules in all, and is three times as fast. A place keeps its
	// first rule: if rules replaced each other, all cores would write here all the time.
	near [256]atomic.Pointer[ruleCount]
	all  sync.Map // of *limit.Rule to *ruleCount
}

// of finds or makes those of a rule.
func (c *ruleCounts) of(r *algorithm.Rule) *ruleCount {
	place := &c.near[uint64(r.ID())%uint64(len(c.near))]
	near := place.Load()
	if near != nil && near.rule == r {
		return near
	}
	if shared := r.ForMetrics(); shared != r {
		return c.of(shared)
	}
	known, ok := c.all.Load(r)
	if !ok {
		known, _ = c.all.LoadOrStore(r, &ruleCount{rule: r})
	}
	if near == nil {
		place.CompareAndSwap(nil, known.(*ruleCount))
	}
	return known.(*ruleCount)
}

// ruleCount counts one rule's verdicts by outcome and source, and what was settled: nil until there is any.
type ruleCount struct {
	rule    *algorithm.Rule
	by      [decisions][limit.SourceLease + 1]atomic.Pointer[counter]
	settled [sides]atomic.Pointer[counter]
}

// counterVec is a counter by labels. Every check is counted
// here, by all cores at once. They would take the one word of a meter.Number from
// each other; a counter of ours has a word for each stripe, and a caller keeps to its own
// as far as there are enough.
type counterVec struct {
	*meter.Metric
	series sync.Map // of checkLabels to *counter

	expecting sync.Mutex
	expected  atomic.Pointer[map[checkLabels]bool] // shown as 0 while they have no counter
}

// checkLabels are the values of the labels, in the order of the description. Of what was settled, the verdict
// is how it compares with what was held.
type checkLabels struct {
	rule, verdict, source string
	name                  string // the full name of the rule, which is not a label
}

// stripes is how many words a counter has. More take memory, half a kilobyte now, for
// each rule that is used.
const stripes = 8

// cacheLine is the size of what cores take from each other, in bytes.
const cacheLine = 64

// counter is one series. It begins with the first check that it counts.
type counter struct {
	by    [stripes]paddedCount
	since time.Time
	seen  uint64 // the sum when the last expectations came; theirs to read and write
}

type paddedCount struct {
	atomic.Uint64
	near atomic.Uint64 // how many of those were near their limit
	_    [cacheLine - 16]byte
}

func newCounterVec(name, help string, labels ...string) *counterVec {
	v := new(counterVec)
	v.Metric = meter.Counters(name, help, labels, v.addSeries)
	v.expected.Store(new(map[checkLabels]bool))
	return v
}

// maxUnexpected is how many series are kept that nobody expects and nothing was counted
// by for a while. Without a bound there would be more with every rule that is renamed.
const maxUnexpected = 1000

// expect has the series of these labels begin at 0, in place of those expected before. It
// reports whether it has dropped others: the caller then has to let go of their counters.
func (v *counterVec) expect(labels map[checkLabels]bool) (gone bool) {
	v.expecting.Lock()
	defer v.expecting.Unlock()
	v.expected.Store(&labels)
	var idle []any
	for key, value := range v.series.Range {
		series := value.(*counter)
		sum := series.sum()
		if !labels[key.(checkLabels)] && sum == series.seen {
			idle = append(idle, key)
		}
		series.seen = sum
	}
	if len(idle) <= maxUnexpected {
		return false
	}
	for _, key := range idle {
		v.series.Delete(key)
	}
	return true
}

// of finds or makes the series of these labels.
func (v *counterVec) of(labels checkLabels) *counter {
	known, ok := v.series.Load(labels)
	if !ok {
		known, _ = v.series.LoadOrStore(labels, &counter{since: time.Now()})
	}
	return known.(*counter)
}

// inc is safe for concurrent use, also of one stripe.
func (c *counter) inc(stripe int) { c.by[stripe%stripes].Add(1) }

func (c *counter) sum() (sum uint64) {
	for i := range c.by {
		sum += c.by[i].Load()
	}
	return sum
}

// addSeries takes no lock. A stripe only grows, so what is counted
// meanwhile is in this sum or in the next, and no sum is below the one before.
func (v *counterVec) addSeries(s *meter.Scrape) {
	expected := *v.expected.Load()
	for labels := range expected {
		if series, ok := v.series.Load(labels); ok {
			v.add(s, labels, series.(*counter))
		} else {
			s.Add(0, v.values(labels)...)
		}
	}
	for key, value := range v.series.Range {
		if labels := key.(checkLabels); !expected[labels] {
			v.add(s, labels, value.(*counter))
		}
	}
}

func (v *counterVec) add(s *meter.Scrape, labels checkLabels, series *counter) {
	s.AddSince(series.since, float64(series.sum()), v.values(labels)...)
}

func (v *counterVec) values(l checkLabels) []string {
	return []string{l.rule, l.verdict, l.source}[:len(v.Labels)]
}
