package usage

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
)

// Usage reports what the client of req has used of its limits on all routes. It charges nothing, and
// neither metrics nor the lists of refused clients count it. It fails if an owner of the client's own tier
// does not answer. It does not search for the counters that req does not lead to.
func (v *View) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	return v.report(ctx, req, nil)
}

// SearchUsage is like [View.Usage], but searches all counters of the cluster for the client's.
func (v *View) SearchUsage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	return v.report(ctx, req, &findings{patience: lookupSearchTime})
}

// report searches unless f is nil.
func (v *View) report(ctx context.Context, req limit.Request, f *findings) (limit.Usage, error) {
	keytext.FitRequest(&req)
	if err := v.cfg.Namer.Check(&req); err != nil {
		return limit.Usage{}, err
	}
	set := v.cfg.Rules()
	if namesItsCounter(&req) {
		return v.reportOwnLimit(ctx, set, req)
	}
	names, err := v.searchNames(ctx, set, req, f)
	if err != nil {
		return limit.Usage{}, err
	}
	client, err := v.findClient(ctx, set, names, scope{found: f})
	if err != nil {
		return limit.Usage{}, err
	}
	ofValue, err := v.rowsOfName(ctx, set, client, f)
	if err != nil {
		return limit.Usage{}, err
	}
	ofEnvoy, err := v.reportedDescriptorRows(ctx, set, &req, f)
	if err != nil {
		return limit.Usage{}, err
	}
	isExempt := client.exempt && len(ofEnvoy) == 0
	usage := limit.Usage{Exempt: isExempt, Incomplete: client.incomplete || f.isIncomplete(), PlanUnknown: client.planUnknown()}
	if client.req.Key != req.Key {
		usage.Key = client.req.Key
	}
	if client.listing.Kind == rules.BlockedEntity {
		usage.Blocked = true
		usage.BlockedUntil = client.listing.Entry.Until
	}
	for _, r := range slices.Concat(client.rows, ofValue, ofEnvoy) {
		shown := r.LimitUsage
		if f != nil {
			shown = r.forOperator(&req, client)
		}
		switch {
		case r.unanswered && r.Tier == "":
			return limit.Usage{}, front.NewProblem(http.StatusServiceUnavailable, "",
				"the usage of the rule "+r.Rule+" is unknown, because the owner of its counter did not answer; try again")
		case r.Tier == "":
			usage.Limits = append(usage.Limits, shown)
		case !r.unanswered:
			usage.OtherTiers = append(usage.OtherTiers, shown)
		}
	}
	return usage, nil
}

// rowsOfName returns the rows of the attributes whose value is the key, if the key itself has no counters.
func (v *View) rowsOfName(ctx context.Context, set *rules.Set, client *clientState, f *findings) (rows []row, err error) {
	name := client.req.Key
	if f == nil || client.hasCounters || name == "" || client.req.Limit != nil {
		return nil, nil
	}
	v.search(ctx, f, &search.Query{Attributes: []string{name}})
	for _, subject := range f.attributesWith(name) {
		more, err := v.valueRows(ctx, set, subject, f)
		if err != nil {
			return nil, err
		}
		rows = append(rows, more...)
	}
	return slices.DeleteFunc(rows, func(r row) bool { return r.winner.Rule.Shadow }), nil
}

// forOperator returns the figures of a row, with what the search has found out about its counter.
func (r *row) forOperator(asked *limit.Request, client *clientState) limit.LimitUsage {
	shown := r.LimitUsage
	shown.Rule = r.name()
	others := r.others()
	maps.DeleteFunc(others, func(label, value string) bool { return isGiven(asked, label, value) })
	shown.By = strings.Join(describeValues(others), " and ")
	if tier := r.winner.Rule.Tier; len(client.lastTiers) > 0 && tier == r.namedTier && tier != rules.DefaultTier {
		shown.Tier = tier
	}
	return shown
}

// isGiven reports whether the request itself leads to a value of a counter.
func isGiven(req *limit.Request, label, value string) bool {
	switch label {
	case counter.ByIP, counter.ByBackstop:
		return req.IP.IsValid()
	case counter.ByRoute:
		return req.Route != ""
	}
	name, isAttribute := strings.CutPrefix(label, counter.ByAttribute)
	return isAttribute && req.Attributes[name] == value
}
