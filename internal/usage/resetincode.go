package usage

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// mayMeanLimitInCode reports whether a reset may be meant for a limit in code that the request does not describe. Only
// a search finds the counters of such a limit. A program that has only rules is spared that cost.
func (v *View) mayMeanLimitInCode(set *rules.Set, req limit.Request, rule string) bool {
	if req.Key == "" || req.Limit != nil || req.Route != "" || req.Tier != "" {
		return false
	}
	names := ruleNames(set, req)
	if rule != "" {
		return !slices.Contains(names, rule)
	}
	return len(names) == 0 || v.cfg.HasCallerLimits != nil && v.cfg.HasCallerLimits()
}

// ruleNames returns the names of the rules that the client has in any tier, whether or not they apply to req.
func ruleNames(set *rules.Set, req limit.Request) (names []string) {
	for _, req.Tier = range append([]string{""}, set.Tiers()...) {
		x, _ := explain.Request(set, &req) // the reset refuses an invalid request when it matches it
		for _, c := range x.Rules {
			names = appendNew(names, c.Name)
		}
	}
	return names
}
