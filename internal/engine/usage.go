package engine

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
func (e *Engine) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	if err := e.cfg.Namer.Check(&req); err != nil {
		return limit.Usage{}, err
	}
	set := e.rules()
	client, err := e.findClient(ctx, set, e.namesOf(set, req), withoutShadows)
	if err != nil {
		return limit.Usage{}, err
	}
	usage := limit.Usage{Exempt: client.exempt, Incomplete: client.incomplete}
	if client.req.Key != req.Key {
		usage.Key = client.req.Key
	}
	if client.listing.Kind == rules.BlockedEntity {
		usage.Blocked = true
		usage.BlockedUntil = client.listing.Entry.Until
	}
	for _, g := range client.gauges {
		switch {
		case g.unanswered && g.Tier == "":
			return limit.Usage{}, front.NewProblem(http.StatusServiceUnavailable, "",
				"the usage of the rule "+g.Rule+" is unknown, because the owner of its counter did not answer; try again")
		case g.Tier == "":
			usage.Limits = append(usage.Limits, g.LimitUsage)
		case !g.unanswered:
			usage.OtherTiers = append(usage.OtherTiers, g.LimitUsage)
		}
	}
	return usage, nil
}
