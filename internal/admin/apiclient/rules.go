package apiclient

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// Rules returns all rules that the node uses, for a command that replays logs against them. It accepts a client whose
// tier does not exist, but not rules that this version cannot read.
func (c *Client) Rules(ctx context.Context) (*rules.Set, error) {
	var all fileJSON
	if _, err := c.Get(ctx, "/v1/limits", &all); err != nil {
		return nil, err
	}
	bodies := all.bodies()
	set, warnings := new(rules.Set).WithLenient(bodies)
	for name := range bodies {
		if _, readable := set.Entity(name); !readable {
			return nil, fmt.Errorf("%s has rules that this version cannot read: %s", c.Base, warnings[0])
		}
	}
	return set, nil
}

// bodies returns the entities as they were sent, so that a field of a later version is noticed.
func (f *fileJSON) bodies() map[rules.EntityName][]byte {
	bodies := map[rules.EntityName][]byte{}
	for kind, section := range map[rules.EntityKind]map[string]json.RawMessage{
		rules.TierEntity: f.Tiers, rules.AccountEntity: f.Accounts, rules.ClientEntity: f.Clients, rules.DomainEntity: f.Domains,
	} {
		for name, body := range section {
			bodies[rules.EntityName{Kind: kind, Name: name}] = body
		}
	}
	if f.Regions != nil {
		bodies[rules.EntityName{Kind: rules.RegionsEntity, Name: rules.RegionList}] = f.Regions
	}
	for kind, list := range map[rules.EntityKind][]json.RawMessage{rules.BlockedEntity: f.Blocked, rules.ExemptEntity: f.Exempt} {
		for _, body := range list {
			var entry rules.ListEntry
			_ = json.Unmarshal(body, &entry) // compiling it reports what is wrong
			name, _ := entry.Entity(kind)
			bodies[name] = body
		}
	}
	return bodies
}
