package rulebook

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// PutRegions replaces the list of regions.
func (b *Book) PutRegions(body []byte, p live.Precondition) (Written, error) {
	if set, err := new(rules.Set).With(map[rules.EntityName][]byte{regionList(): body}); err == nil {
		if err := b.CheckRegion(set); err != nil {
			return Written{}, err
		}
	}
	return b.put(regionList(), body, p)
}

// CheckRegion refuses a list that lacks this region, as a misspelt one does. The region would have no part, and
// wait for one that does not exist.
func (b *Book) CheckRegion(set *rules.Set) error {
	own, list := b.cfg.Options.Region, set.Regions()
	if own == "" || len(list) == 0 || slices.ContainsFunc(list, func(r rules.Region) bool { return r.Name == own }) {
		return nil
	}
	return schema.Refusal(regionList().String(), own, "is missing, but it is this cluster's region; to retire the region, set weight: 0")
}

func regionList() rules.EntityName {
	return rules.EntityName{Kind: rules.RegionsEntity, Name: rules.RegionList}
}
