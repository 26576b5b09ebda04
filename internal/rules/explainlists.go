package rules

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/lists"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// ExplainAt is like [Set.Explain], but also considers the ends of overrides, and the entries of blocked and
// exempt, at the given time. If an entry matches, it comes first in Rules, and no rule applies.
func (s *Set) ExplainAt(req *limit.Request, now time.Time) (Explanation, error) {
	x, err := s.At(now).Explain(req)
	if err != nil {
		return x, err
	}
	l := s.Lists().Listing(req, now)
	if l.Kind == "" {
		return x, nil
	}
	for i := range x.Rules {
		x.Rules[i].Applies = false
		x.Rules[i].Outcome = "skipped: the request is " + string(l.Kind)
	}
	x.Rules = append([]Consideration{considerListing(&l)}, x.Rules...)
	return x, nil
}

func considerListing(l *lists.Listing) Consideration {
	outcome := "applies: no limit"
	if l.Kind == BlockedEntity {
		outcome = "applies and denies"
	}
	if !l.Entry.Until.IsZero() {
		outcome += " until " + l.Entry.Until.Format(time.RFC3339)
	}
	name := schema.ListEntryName(l.Kind, l.Entry)
	return Consideration{
		Level: string(l.Kind), Of: name.String(), Name: name.Name, RoutePattern: l.Entry.Route, By: []string{},
		Unlimited: l.Kind == ExemptEntity, Applies: true, Outcome: outcome,
	}
}
