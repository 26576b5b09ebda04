package consequence

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/raises"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// OfRaise describes how a raise begins, changes or ends, in whole sentences. was is nil for a new raise, and is is nil
// for one that ends. findUsed is called only if the raise applies to no rule, so it may be slow. typed is the
// raise's name in the request.
func OfRaise(set *rules.Set, typed string, was, is *rules.Raise, now time.Time, findUsed func() UsedLimits) Report {
	set = set.At(now)
	if is == nil {
		return ofEndedRaise(set, typed, was)
	}
	var r Report
	limits, isNamed := set.Raises().LimitsRaisedBy(set.Raises().WithTypedKey(*is, typed))
	r.say("The limit %s will be at least %s until %s. Usage so far still counts.",
		limitOf(is), numbersOf(is), is.Until.UTC().Format(time.RFC3339))
	for _, l := range limits[:min(len(limits), maxLines)] {
		switch {
		case isGlobal(l):
			r.warn("%s, the limit stays at %s, because it has scope: global.", placeOf(l.Base), describeNumbers(l.Base))
		case l.Raised == l.Base:
			r.say("%s, the limit stays at %s, because the raise is not higher.", placeOf(l.Base), describeNumbers(l.Base))
		default:
			r.say("%s, the limit rises from %s to %s.", placeOf(l.Base), describeNumbers(l.Base), describeNumbers(l.Raised))
		}
	}
	switch {
	case is.Everyone:
		r.checkLimitOfEveryone(is, findUsed())
	case len(limits) > 0:
		r.checkRaisedLimits(limits)
	case is.Account != "" && !isNamed:
		r.refuse("No rule is named %q.%s", clip(is.Rule), suggestion(is.Rule, ruleNames(set)))
	case isNamed && (is.Account != "" || len(findUsed().named(is.Rule)) == 0):
		r.refuse("The rule %q has no counter of its own for %s.", clip(is.Rule), customerOf(is))
	default:
		r.checkLimitInCode(set, was, is, findUsed())
	}
	r.checkLists(set, is, now)
	if was != nil {
		r.describeReplaced(was, is)
	}
	r.hideKey(set, is)
	return r
}

// hideKey replaces the key of a raise in the warnings, because those are logged.
func (r *Report) hideKey(set *rules.Set, raise *rules.Raise) {
	hidden := *raise
	hidden.Client = set.Keys().Hiding.Logged(raise.Client)
	for i, warning := range r.Warnings {
		r.Warnings[i] = strings.ReplaceAll(warning, customerOf(raise), customerOf(&hidden))
	}
}

func ofEndedRaise(set *rules.Set, typed string, was *rules.Raise) (r Report) {
	r.say("This ends the raise of the limit %s to %s. Usage so far still counts.", limitOf(was), numbersOf(was))
	limits, _ := set.Raises().LimitsRaisedBy(set.Raises().WithTypedKey(*was, typed))
	for _, l := range limits[:min(len(limits), maxLines)] {
		if l.Raised != l.Base {
			r.say("%s, the limit returns from %s to %s.", placeOf(l.Base), describeNumbers(l.Raised), describeNumbers(l.Base))
		}
	}
	return r
}

func isGlobal(l raises.Limit) bool { return l.Base.Scope == limit.ScopeGlobal }

func (r *Report) checkRaisedLimits(limits []raises.Limit) {
	if !slices.ContainsFunc(limits, func(l raises.Limit) bool { return l.Raised != l.Base }) {
		r.warn("The raise has no effect now, because the limit is already at least as high.")
	}
	if slices.ContainsFunc(limits, func(l raises.Limit) bool { return l.Base.Block() != nil }) {
		r.say("A block that the rule's block_for has started goes on. A reset ends it.")
	}
}

func (r *Report) describeReplaced(was, is *rules.Raise) {
	text := fmt.Sprintf("raise to %s until %s", numbersOf(was), was.Until.UTC().Format(time.RFC3339))
	switch {
	case was.Limit > is.Limit:
		r.warn("This replaces a higher %s.", text)
	case was.Until.After(is.Until):
		r.warn("This replaces a longer %s.", text)
	default:
		r.say("This replaces the %s.", text)
	}
}

func (r *Report) say(format string, args ...any) {
	r.Effects = append(r.Effects, fmt.Sprintf(format, args...))
}

func (r *Report) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

// limitOf says which limit a raise is for, and whose.
func limitOf(r *rules.Raise) string {
	if r.Everyone {
		return fmt.Sprintf("%q for everyone", clip(r.Rule))
	}
	return fmt.Sprintf("%q of %s", clip(r.Rule), customerOf(r))
}

func customerOf(r *rules.Raise) string {
	switch {
	case r.Account != "":
		return fmt.Sprintf("the account %q", clip(r.Account))
	case r.IP != "":
		return "the address " + r.IP
	}
	return fmt.Sprintf("the key %q", clip(r.Client))
}

// placeOf says where a rule is written, as the start of a sentence.
func placeOf(rule *algorithm.Rule) string {
	if domain, isDomain := strings.CutPrefix(rule.Tier, descriptor.TierPrefix); isDomain {
		return fmt.Sprintf("In the domain %q", clip(domain))
	}
	if rule.Tier == "" {
		return "In the client's own rules"
	}
	return fmt.Sprintf("In the tier %q", rule.Tier)
}

func numbersOf(r *rules.Raise) string { return withBurst(r.Limit, r.Burst) }

func describeNumbers(rule *algorithm.Rule) string { return withBurst(rule.Limit, rule.Burst) }

func withBurst(n, burst int64) string {
	if burst == 0 {
		return humanize.Comma(n)
	}
	return fmt.Sprintf("%s (burst %s)", humanize.Comma(n), humanize.Comma(burst))
}
