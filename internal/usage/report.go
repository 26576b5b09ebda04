package usage

import (
	"context"
	"net/http"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// Usage reports what the client of req has used of its limits on all routes. It charges nothing, and
// neither metrics nor the lists of refused clients count it. It fails if an owner of the client's own tier
// does not answer.
func (v *View) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	if err := v.cfg.Namer.Check(&req); err != nil {
		return limit.Usage{}, err
	}
	set := v.cfg.Rules()
	client, err := v.findClient(ctx, set, v.namesOf(set, req), scope{})
	if err != nil {
		return limit.Usage{}, err
	}
	usage := limit.Usage{Exempt: client.exempt, Incomplete: client.incomplete, PlanUnknown: client.planUnknown()}
	if client.req.Key != req.Key {
		usage.Key = client.req.Key
	}
	if client.listing.Kind == rules.BlockedEntity {
		usage.Blocked = true
		usage.BlockedUntil = client.listing.Entry.Until
	}
	for _, r := range client.rows {
		switch {
		case r.unanswered && r.Tier == "":
			return limit.Usage{}, front.NewProblem(http.StatusServiceUnavailable, "",
				"the usage of the rule "+r.Rule+" is unknown, because the owner of its counter did not answer; try again")
		case r.Tier == "":
			usage.Limits = append(usage.Limits, r.LimitUsage)
		case !r.unanswered:
			usage.OtherTiers = append(usage.OtherTiers, r.LimitUsage)
		}
	}
	return usage, nil
}
