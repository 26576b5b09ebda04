package match

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// Regions returns the regions, sorted by name. The slice is shared; do not change it.
func (s *Table) Regions() []schema.Region {
	if e := s.regions[schema.RegionList]; e.exists() {
		return e.regions
	}
	return nil
}

// PartOf returns a region's share of a global rule, given the weights of all regions.
func PartOf(rule *algorithm.Rule, region string, weights map[string]int64) limit.Part {
	var before, total int64
	for name, weight := range weights {
		if total += weight; name < region {
			before += weight
		}
	}
	return rule.PartOf(before, weights[region], total)
}

// smallPart is the part below which a region refuses often although others have units left.
const smallPart = 10

// scopeWarnings returns warnings about the global rules of an entity that do not fit the regions.
func (s *Table) scopeWarnings(name schema.EntityName, e entity) (warnings []string) {
	if e.secret {
		name.Name = schema.HiddenKey
	}
	for i := range e.limits {
		rule := &e.limits[i]
		if rule.Scope != limit.ScopeGlobal || rule.Limit == 0 {
			continue
		}
		weights := schema.Weights(s.Regions())
		if len(weights) == 0 {
			warnings = append(warnings, fmt.Sprintf("%s: %q has scope: global, but no regions are listed; list the regions, or remove the scope", schema.Label(name), rule.Name))
		}
		for _, region := range slices.Sorted(maps.Keys(weights)) {
			if part := PartOf(rule, region, weights); min(part.Limit, part.Capacity) < smallPart {
				warnings = append(warnings, fmt.Sprintf("%s: %q gives the region %s a share of only %d; with a share under %d, a region often denies requests while it waits to borrow from other regions", schema.Label(name), rule.Name, region, min(part.Limit, part.Capacity), smallPart))
				break
			}
		}
	}
	return warnings
}
