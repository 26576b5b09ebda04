// Package explain says in words which limits apply to a request, and why.
package explain

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/rules/trace"
	"github.com/ringlimit/ringlimit/limit"
)

// Explanation describes which limits apply to a request, and why.
type Explanation struct {
	trace.Plan
	// Rules lists all rules that were considered, by precedence level and then in file order.
	Rules []Consideration `json:"rules"`
}

// Consideration describes whether one rule applies, and why.
type Consideration struct {
	trace.Rule
	Cost    int64  `json:"cost,omitempty"` // of the route, if the rule applies and its costs say more than 1
	Applies bool   `json:"applies"`
	Outcome string `json:"outcome"` // "applies", or why not
}

// Rules is the part of a rules.Set that an explanation reads.
type Rules[S any] interface {
	Trace(*limit.Request) (trace.Plan, [][]trace.Finding, error)
	At(time.Time) S
	Lists() lists.Lists
}

// Request reports, for each rule that could apply to the request, whether it applies and, if not, why.
// A rule applies if it applies under any interpretation of the path. The request must have passed
// Validate. The errors are those of a check.
func Request[S Rules[S]](set S, req *limit.Request) (Explanation, error) {
	plan, readings, err := set.Trace(req)
	if err != nil {
		return Explanation{}, err
	}
	x := Explanation{Plan: plan, Rules: make([]Consideration, len(readings[0]))}
	for k, reading := range readings {
		for i := range reading {
			c := consider(&reading[i], &plan)
			if k == 0 || c.Applies && !x.Rules[i].Applies || c.Cost > x.Rules[i].Cost {
				x.Rules[i] = c
			}
		}
	}
	if req.Limit == nil && req.UnverifiedIP && customer.IsAnonymous(req) {
		return addUnverifiedEntry(set, req, x)
	}
	return x, nil
}

// At is like [Request], but also considers the ends of overrides, and the entries of blocked and
// exempt, at the given time. If an entry matches, it comes first in Rules, and no rule applies.
func At[S Rules[S]](set S, req *limit.Request, now time.Time) (Explanation, error) {
	x, err := Request(set.At(now), req)
	l := set.Lists().Listing(req, now)
	if err != nil || l.Kind == "" {
		return x, err
	}
	for i := range x.Rules {
		x.Rules[i].Applies = false
		x.Rules[i].Outcome = "skipped: the request is " + string(l.Kind)
	}
	x.Rules = append([]Consideration{considerListing(&l)}, x.Rules...)
	return x, nil
}

// JSON returns the Rules of [At] as JSON.
func JSON[S Rules[S]](set S, req *limit.Request, now time.Time) ([]byte, error) {
	x, err := At(set, req, now)
	if err != nil {
		return nil, err
	}
	return json.Marshal(x.Rules)
}

func considerListing(l *lists.Listing) Consideration {
	outcome := "applies: no limit"
	if l.Kind == schema.BlockedEntity {
		outcome = "applies and denies"
	}
	if !l.Entry.Until.IsZero() {
		outcome += " until " + l.Entry.Until.Format(time.RFC3339)
	}
	name := schema.ListEntryName(l.Kind, l.Entry)
	rule := trace.Rule{Level: string(l.Kind), Of: name.String(), Name: name.Name, RoutePattern: l.Entry.Route, By: []string{}, Unlimited: l.Kind == schema.ExemptEntity}
	return Consideration{Rule: rule, Applies: true, Outcome: outcome}
}

// addUnverifiedEntry adds to x the rules that a check gets from the entry of its unverified address.
func addUnverifiedEntry[S Rules[S]](set S, req *limit.Request, x Explanation) (Explanation, error) {
	verified := *req
	verified.UnverifiedIP = false
	withEntry, err := Request(set, &verified)
	if err != nil || withEntry.Client == "" {
		return x, err
	}
	var added []Consideration
	for _, c := range withEntry.Rules {
		isKnown := slices.ContainsFunc(x.Rules, func(had Consideration) bool { return had.Of == c.Of && had.Name == c.Name })
		if isKnown {
			continue
		}
		if c.Applies {
			c.Outcome += "; it replaces no other rule, because the IP address is unverified"
		}
		added = append(added, c)
	}
	x.Client = withEntry.Client
	x.Rules = append(added, x.Rules...)
	return x, nil
}

func consider(f *trace.Finding, plan *trace.Plan) Consideration {
	c := Consideration{Rule: f.Rule, Applies: f.Result <= trace.InCode}
	if !c.Applies {
		c.Outcome = whyNot(f, plan)
		return c
	}
	c.Outcome = effectOf(f) + whySpared(f) + termsOf(f)
	if f.Cost > 1 {
		c.Cost = f.Cost
		c.Outcome += fmt.Sprintf("; the route costs %d", f.Cost)
	}
	if f.SeparatePreflights {
		c.Outcome += "; CORS preflights have a separate counter"
	}
	return c
}

// whyNot says why a rule does not apply.
func whyNot(f *trace.Finding, plan *trace.Plan) string {
	switch f.Result {
	case trace.OtherTier:
		return "skipped: the account's limits come from the tier " + plan.AccountTier
	case trace.OtherRoute:
		return "the route does not match"
	case trace.Lacking:
		return "skipped: the request has no " + f.Missing
	case trace.EarlierLevel:
		return fmt.Sprintf("the precedence level %q already decided this dimension, with %q", f.RivalLevel, f.Rival)
	case trace.LowerPriority:
		return fmt.Sprintf("%q has a higher priority", f.Rival)
	case trace.LessSpecific:
		return fmt.Sprintf("%q has a more specific route_pattern", f.Rival)
	}
	return "skipped: the request is a CORS preflight"
}

// effectOf says what a rule that applies does to the request.
func effectOf(f *trace.Finding) string {
	switch {
	case f.Result == trace.InCode:
		return "applies in place of the rules"
	case f.Missing != "":
		return "applies and denies: the request has no " + f.Missing
	case f.Unlimited:
		return "applies: no limit"
	case f.Shadow:
		return "applies in shadow mode: denies nothing"
	case f.Always:
		return "applies in addition to other rules (always: true)"
	}
	return "applies"
}

// whySpared says why a rule applies although another one precedes it, as the end of its outcome.
func whySpared(f *trace.Finding) string {
	switch f.Result {
	case trace.SparedQuota:
		return fmt.Sprintf("; %q is not a quota, so it does not replace one", f.Rival)
	case trace.SparedRoute:
		return fmt.Sprintf("; %q has no route, so it does not replace a route rule of default", f.Rival)
	}
	return ""
}

// termsOf says how the customer's terms change a rule that applies, as the end of its outcome.
func termsOf(f *trace.Finding) (text string) {
	who := schema.ClientEntity
	if f.OfAccount {
		who = schema.AccountEntity
	}
	if f.OverrideIsIgnored {
		text = fmt.Sprintf("; the %s's override does not fit it, and is ignored", who)
	} else if f.Override != nil {
		text = fmt.Sprintf("; the %s overrides %s", who, f.Override)
	}
	if f.BillingDay != 0 {
		text += fmt.Sprintf("; months start on day %d", f.BillingDay)
	}
	return text
}
