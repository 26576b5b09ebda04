package rules

import (
	"encoding/json"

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
			s.Bodies(TierEntity), s.Bodies(AccountEntity), s.Bodies(ClientEntity), s.Bodies(DomainEntity),
			s.Bodies(RegionsEntity)[RegionList], s.lists.Bodies(BlockedEntity), s.lists.Bodies(ExemptEntity),
		}
		s.limitsJSON = schema.Encode(all)
	})
	return s.limitsJSON
}

// TierJSON returns the body of GET /v1/limits/{tier}, {"rules":[…]}, or false if the tier does
// not exist. The bytes are shared; do not change them.
func (s *Set) TierJSON(tier string) ([]byte, bool) {
	return s.Entity(EntityName{Kind: TierEntity, Name: tier})
}
