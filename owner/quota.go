package owner

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
)

// The owner of a counter sees all its charges, so it is the one node that can tell when the usage crosses a threshold.
// Only that crossing makes an event. The usage of a fixed window normally only grows, so its events come once per
// window, whichever nodes own the counter, and nobody has to remember them. quotanotes.go covers usage that falls again.

// shortestQuota is the shortest window of a limit that has quota events.
const shortestQuota = time.Hour

// A Threshold is [Config].QuotaPercent of a limit, or all of it.
type Threshold struct {
	Limit  int64
	UsedUp bool
}

// A QuotaEvent says that a counter has reached a threshold. Used and Limit are the numbers that the customer knows,
// which for a store are not those of the Rule.
type QuotaEvent struct {
	Threshold
	Counter counter.Name
	Rule    *algorithm.Rule // only its Spec is reliable
	Used    int64
}

// A quota is a limit as its user has declared it.
type quota struct {
	rule  *algorithm.Rule
	limit int64
	unit  int64 // what the counter counts for each 1 of the limit
}

// quotaOf requires a rule that the table watches.
func quotaOf(rule *algorithm.Rule, name counter.Name) quota {
	if algorithm.OnlyCounts(rule.Spec) {
		return quota{rule: rule, limit: rule.Nominal.Limit, unit: 1}
	}
	unit := name.UnitsPerRequest(&rule.Spec)
	return quota{rule: rule, limit: rule.Capacity() / unit, unit: unit}
}

// ownQuota returns the quota of a counter under its own rule.
func (t *Table) ownQuota(p *partition, s *slot) quota {
	rule := t.rules.at(s.rule.number())
	return quotaOf(rule, t.nameForQuota(p, s, rule))
}

// nameForQuota returns the name of a counter if quotaOf needs it. Reading a name takes a lock of the whole table.
func (t *Table) nameForQuota(p *partition, s *slot, rule *algorithm.Rule) []byte {
	if rule.Algorithm != limit.SlidingWindowCounter {
		return nil
	}
	at, _ := p.find(s.id)
	return t.prefixes.nameOf(at.seg, s)
}

// watches reports whether the counters of a rule have quota events. A region sees only its part of a global limit,
// and a store that does not send its library's limit has the largest one.
func (t *Table) watches(rule *algorithm.Rule) bool {
	if t.quotaPercent == 0 {
		return false
	}
	isLong := rule.Window >= shortestQuota || rule.Calendar != limit.NoCalendar
	isKnown := rule.Limit < limit.MaxLimit || algorithm.OnlyCounts(rule.Spec)
	return isLong && isKnown && rule.Capacity() > 0 && !rule.IsPart()
}

// reaches reports whether a usage is at or above a threshold. With a percentage of 100, only UsedUp can be reached.
func (t *Table) reaches(used int64, at Threshold) bool {
	if at.UsedUp {
		return used >= at.Limit
	}
	return t.quotaPercent < 100 && min(used, at.Limit)*100 >= at.Limit*t.quotaPercent
}

func (q quota) thresholds() [2]Threshold {
	return [2]Threshold{{Limit: q.limit}, {Limit: q.limit, UsedUp: true}}
}

// quotaUsed returns how many units a counter has used, or 0 if it has no quota events.
func (t *Table) quotaUsed(p *partition, s *slot, now int64) int64 {
	rule := t.rules.at(s.rule.number())
	if !t.watches(rule) {
		return 0
	}
	return rule.Used(rule, p.state(s, rule), now)
}

// noteDecision follows a call that was applied to a counter, whose rule was old until then.
func (t *Table) noteDecision(p *partition, now int64, old *algorithm.Rule, c *Call, v *limit.Verdict) {
	if c.Mode != algorithm.Take || !v.Allowed || !t.watches(c.Rule) {
		return
	}
	q := quotaOf(c.Rule, c.Counter)
	after := c.Rule.Capacity() - v.Remaining
	before := after - c.Cost
	if t.watches(old) && old.ID() != c.Rule.ID() {
		t.noteOtherLimit(p, now, c.ID, quotaOf(old, c.Counter), q, before)
	}
	t.noteRise(p, now, c.ID, q, before, after)
}

// noteSpending follows the charge of a hold, a lease or a fallback report. before is what quotaUsed returned before it.
func (t *Table) noteSpending(p *partition, s *slot, now, before int64) {
	after := t.quotaUsed(p, s, now)
	if after > before {
		t.noteRise(p, now, s.id, t.ownQuota(p, s), before, after)
	}
}

// noteCarry follows a change of a counter's rule that no check has made.
func (t *Table) noteCarry(p *partition, s *slot, now int64, old *algorithm.Rule) {
	used := t.quotaUsed(p, s, now)
	if used > 0 && t.watches(old) {
		t.noteOtherLimit(p, now, s.id, quotaOf(old, t.nameForQuota(p, s, old)), t.ownQuota(p, s), used)
	}
}

// noteDenial follows a call that was denied. A denial uses nothing, so it matters only if it brings a lower limit. A
// mere Peek does not count, because a usage report peeks under every tier that shares the counter.
func (t *Table) noteDenial(p *partition, now int64, c *Call) {
	if !c.wantsQuota() || !t.watches(c.Rule) {
		return
	}
	at, found := p.find(c.ID)
	if !found {
		return
	}
	own := t.rules.at(at.slot().rule.number())
	if t.watches(own) && c.Rule.Capacity() < own.Capacity() {
		used := c.Rule.Used(own, p.state(at.slot(), own), now)
		t.noteOtherLimit(p, now, c.ID, quotaOf(own, c.Counter), quotaOf(c.Rule, c.Counter), used)
	}
}

// noteRefund follows a refund. before is what quotaUsed returned before it.
func (t *Table) noteRefund(p *partition, s *slot, now, before int64) {
	after := t.quotaUsed(p, s, now)
	if after >= before {
		return
	}
	q := t.ownQuota(p, s)
	for _, at := range q.thresholds() {
		if t.reaches(before/q.unit, at) && !t.reaches(after/q.unit, at) {
			t.rememberPassed(p, now, s.id, at)
		}
	}
	t.withdrawEvents(p, s, now)
}

// noteRise reports the thresholds that lie between two numbers of used units.
func (t *Table) noteRise(p *partition, now int64, id ID, q quota, before, after int64) {
	for _, at := range q.thresholds() {
		if t.reaches(after/q.unit, at) && !t.reaches(before/q.unit, at) {
			mayRepeat := q.rule.Algorithm != limit.FixedWindow
			t.queueEvent(p, now, id, QuotaEvent{Threshold: at, Rule: q.rule, Used: after / q.unit}, mayRepeat)
		}
	}
}

// noteOtherLimit reports the thresholds that so many used units reach only because the limit is now lower.
func (t *Table) noteOtherLimit(p *partition, now int64, id ID, old, next quota, used int64) {
	if old.limit == next.limit {
		return
	}
	for i, at := range next.thresholds() {
		former := old.thresholds()[i]
		switch {
		case t.reaches(used/old.unit, former):
			t.rememberPassed(p, now, id, former) // the customer may come back to that limit
		case t.reaches(used/next.unit, at):
			t.queueEvent(p, now, id, QuotaEvent{Threshold: at, Rule: next.rule, Used: used / next.unit}, true)
		}
	}
}

// queueEvent makes an event wait, unless its threshold was passed before. mayRepeat says that the counter does not keep
// the same event from coming again.
func (t *Table) queueEvent(p *partition, now int64, id ID, event QuotaEvent, mayRepeat bool) {
	at, _ := p.find(id)
	own := t.rules.at(at.slot().rule.number())
	if p.phase != Holding || own.HasShorterWindow(p.state(at.slot(), own), shortestQuota) || p.quotas.hasPassed(now, id, event.Threshold) {
		return
	}
	hasRoom := len(p.quotas.waiting) < 2*t.quotaRoom()
	if !hasRoom || mayRepeat && !t.rememberPassed(p, now, id, event.Threshold) {
		t.lostQuotaEvents.Add(1)
		return
	}
	event.Counter = slices.Clone(t.prefixes.nameOf(at.seg, at.slot()))
	p.quotas.waiting = append(p.quotas.waiting, waitingEvent{QuotaEvent: event, id: id, due: now + int64(QuotaEventDelay)})
}
