package rules

import (
	"encoding/json"
	"iter"
	"maps"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// LimitsJSON returns the body of GET /v1/limits:
// {"tiers":{"free":{"rules":[…]},…},"clients":{"cust_42":{"tier":"free","rules":[…]},…}}. The fields
// accounts, clients, domains, regions, blocked and exempt are omitted if they are empty. The bytes are computed on
// the first call and shared; do not change them.
func (s *Set) LimitsJSON() []byte {
	s.jsonOnce.Do(func() {
		all := struct {
			Tiers    map[string]json.RawMessage `json:"tiers"`
			Accounts map[string]json.RawMessage `json:"accounts,omitempty"`
			Clients  map[string]json.RawMessage `json:"clients,omitempty"`
			Domains  map[string]json.RawMessage `json:"domains,omitempty"`
			Regions  json.RawMessage            `json:"regions,omitempty"`
			Blocked  []json.RawMessage          `json:"blocked,omitempty"`
			Exempt   []json.RawMessage          `json:"exempt,omitempty"`
		}{
			bodies(maps.All(s.tiers.byName)), bodies(s.dir.accounts.all), bodies(s.dir.clients.all), bodies(maps.All(s.domains)),
			bodies(maps.All(s.regions))[RegionList], s.lists.Bodies(BlockedEntity), s.lists.Bodies(ExemptEntity),
		}
		s.limitsJSON = schema.Encode(all)
	})
	return s.limitsJSON
}

func bodies(entities iter.Seq2[string, entity]) map[string]json.RawMessage {
	all := map[string]json.RawMessage{}
	for name, e := range entities {
		all[name] = e.body()
	}
	return all
}

// TierJSON returns the body of GET /v1/limits/{tier}, {"rules":[…]}, or false if the tier does
// not exist. The bytes are shared; do not change them.
func (s *Set) TierJSON(tier string) ([]byte, bool) {
	return s.Entity(EntityName{Kind: TierEntity, Name: tier})
}
