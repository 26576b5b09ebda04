package apiclient

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/ringlimit/ringlimit/rules"
)

// RulesAround returns a Set of a tier or client with the given body, and of the node's tiers that apply
// together with it.
func (c *Client) RulesAround(ctx context.Context, n rules.EntityName, body []byte) (*rules.Set, error) {
	var client struct{ Tier string }
	if err := json.Unmarshal(body, &client); err != nil {
		return nil, err
	}
	bodies := map[rules.EntityName][]byte{}
	for _, tier := range slices.Compact([]string{client.Tier, rules.DefaultTier}) {
		if _, err := c.fetch(ctx, rules.EntityName{Kind: rules.TierEntity, Name: tier}, bodies); err != nil {
			return nil, err
		}
	}
	bodies[n] = body
	return c.compile(bodies)
}
