package consequence

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// overrideOf says which overrides a customer has for a rule. until is zero if there is no temporary override.
func (s standing) overrideOf(rule string) (permanent bool, until time.Time) {
	for _, o := range s.Overrides() {
		switch {
		case o.Rule != rule:
		case o.Until.IsZero():
			permanent = true
		default:
			until = o.Until
		}
	}
	return permanent, until
}

// overrideWarnings warns of permanent overrides that are replaced by temporary ones.
func overrideWarnings(was, is standing) (texts []string) {
	for _, o := range was.Overrides() {
		permanent, until := is.overrideOf(o.Rule)
		if o.Until.IsZero() && !permanent && !until.IsZero() {
			texts = append(texts, fmt.Sprintf("the permanent override of %q is removed, and does not return when the temporary one ends; "+
				"to keep both, use ringlimit rules set --until or PATCH", o.Rule))
		}
	}
	return texts
}

// overridesBelowNewTier warns of the permanent overrides that a customer takes along to a tier with a higher limit.
// Such a customer has usually paid for the higher limit.
func (c *change) overridesBelowNewTier(who caller, was, is standing, actual limits) (texts []string) {
	if is.Tier == "" || is.Tier == was.Tier {
		return nil
	}
	usual := c.prober.limitsOf(c.after, caller{key: unlisted, tier: is.Tier, account: unlisted})
	for _, w := range usual {
		had, _ := was.overrideOf(w.Rule.Name)
		has, until := is.overrideOf(w.Rule.Name)
		own := actual.named(w.Rule.Name)
		if !until.IsZero() { // a temporary override hides the permanent one
			own = c.prober.limitsOf(c.after.At(until), who).named(w.Rule.Name)
		}
		if had && has && own != nil && own.Limit < w.Rule.Limit {
			texts = append(texts, fmt.Sprintf("keeps its override of %q, so its permanent limit is %d, although the tier %s allows %d",
				w.Rule.Name, own.Limit, is.Tier, w.Rule.Limit))
		}
	}
	return texts
}

// ending says when a temporary override ends, and what applies then. It is zero for a limit that does not end.
type ending struct {
	until        time.Time
	limit, burst int64
	returns      bool // the rule still applies afterwards
}

func (p prober) endingOf(set *rules.Set, who caller, s standing, rule string) (e ending) {
	_, e.until = s.overrideOf(rule)
	if e.until.IsZero() {
		return e
	}
	if later := p.limitsOf(set.At(e.until), who).named(rule); later != nil {
		e.limit, e.burst, e.returns = later.Limit, later.Capacity(), true
	}
	return e
}

// ofLimit and ofBurst return the end of a sentence about the limit or the burst.
func (e ending) ofLimit() string { return e.text(e.limit) }
func (e ending) ofBurst() string { return e.text(e.burst) }

func (e ending) text(later int64) string {
	if e.until.IsZero() {
		return ""
	}
	text := " until " + e.until.UTC().Format(time.RFC3339)
	if !e.returns {
		return text
	}
	return fmt.Sprintf("%s, and then returns to %d", text, later)
}

// describeEndings returns a sentence for each temporary override whose value is unchanged, but whose end time or
// permanent value changes.
func describeEndings(before, after limits, oldEnd, newEnd func(rule string) ending) (texts []string) {
	for _, w := range after {
		was, is := before.named(w.Rule.Name), w.Rule
		if was == nil || was.Limit != is.Limit || was.Capacity() != is.Capacity() {
			continue
		}
		old, end := oldEnd(is.Name), newEnd(is.Name)
		switch {
		case end.until.IsZero():
		case !end.until.Equal(old.until) || end.limit != old.limit:
			texts = append(texts, fmt.Sprintf("the limit of %q stays at %d%s", is.Name, is.Limit, end.ofLimit()))
		case end.burst != old.burst:
			texts = append(texts, fmt.Sprintf("the burst of %q stays at %d%s", is.Name, is.Capacity(), end.ofBurst()))
		}
	}
	return texts
}
