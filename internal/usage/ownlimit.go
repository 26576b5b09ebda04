package usage

import (
	"context"
	"net/http"
	"slices"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// namesItsCounter reports whether a request leaves no doubt about its counter, as a program's question about its own
// limit does.
func namesItsCounter(req *limit.Request) bool { return req.Limit != nil && req.Literal }

// reportOwnLimit reports the counter that a check of req would charge, and tries no other name of the client. Programs
// bill from the result, so it is either complete or an error, and has the usage of an exempt client too.
func (v *View) reportOwnLimit(ctx context.Context, set *rules.Set, req limit.Request) (limit.Usage, error) {
	winners, err := v.matchAllRoutes(set, &req)
	if err != nil {
		return limit.Usage{}, err
	}
	var found limitSet
	found.add(winners, "")
	rows, err := v.readLimits(ctx, found.limits)
	if err != nil {
		return limit.Usage{}, err
	}
	if slices.ContainsFunc(rows, func(r row) bool { return r.isIncomplete() }) {
		return limit.Usage{}, front.NewProblem(http.StatusServiceUnavailable, "",
			"the usage of the limit "+req.Limit.Name+" is unknown, because the owner of its counter did not answer; try again")
	}
	listing := set.Lists().Listing(&req, v.cfg.Now())
	usage := limit.Usage{Exempt: listing.Kind == rules.ExemptEntity}
	if listing.Kind == rules.BlockedEntity {
		usage.Blocked = true
		usage.BlockedUntil = listing.Entry.Until
	}
	for _, r := range onePerLimit(rows) {
		usage.Limits = append(usage.Limits, r.LimitUsage)
	}
	return usage, nil
}
