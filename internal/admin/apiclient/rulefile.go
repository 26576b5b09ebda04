package apiclient

import (
	"context"
	"encoding/json"
	"time"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
)

// ruleFileTime is the extra time that a node gets to receive and compile a rule file.
const ruleFileTime = 5 * time.Minute

// Apply has the node write every entity of a rule file that differs from the active rules, all or none.
func (c *Client) Apply(ctx context.Context, file *rules.Set, dryRun bool) (applied rulebook.Applied, err error) {
	err = c.sendFile(ctx, Request{Path: admin.ApplyPath, IsChange: true, DryRun: dryRun}, file, &applied)
	return applied, err
}

// Diff returns the changes from the node's rules to those of a file.
func (c *Client) Diff(ctx context.Context, file *rules.Set) ([]diff.Change, error) {
	var diff admin.Diff
	err := c.sendFile(ctx, Request{Path: admin.DiffPath}, file, &diff)
	return diff.Changes, err
}

func (c *Client) sendFile(ctx context.Context, ask Request, file *rules.Set, result any) error {
	c.ExtendTimeout(ruleFileTime)
	ask.Level = 1
	_, err := c.call(ctx, ask, fileJSONOf(file), result)
	return err
}

// fileJSON is a rule file in the form of GET /v1/limits.
type fileJSON struct {
	Tiers    map[string]json.RawMessage `json:"tiers"`
	Accounts map[string]json.RawMessage `json:"accounts,omitempty"`
	Clients  map[string]json.RawMessage `json:"clients"` // a file that has nothing but an empty tiers would be refused
	Domains  map[string]json.RawMessage `json:"domains,omitempty"`
	Regions  json.RawMessage            `json:"regions,omitzero"`
	Blocked  []json.RawMessage          `json:"blocked,omitempty"`
	Exempt   []json.RawMessage          `json:"exempt,omitempty"`
}

// fileJSONOf differs from [rules.Set.LimitsJSON] in that it keeps secret: false.
func fileJSONOf(file *rules.Set) fileJSON {
	type byName = map[string]json.RawMessage
	f := fileJSON{Tiers: byName{}, Accounts: byName{}, Clients: byName{}, Domains: byName{}}
	for name := range file.Entities() {
		body := rulebook.RequestBody(file, name)
		switch name.Kind {
		case rules.TierEntity:
			f.Tiers[name.Name] = body
		case rules.AccountEntity:
			f.Accounts[name.Name] = body
		case rules.ClientEntity:
			f.Clients[name.Name] = body
		case rules.DomainEntity:
			f.Domains[name.Name] = body
		case rules.RegionsEntity:
			f.Regions = body
		case rules.BlockedEntity:
			f.Blocked = append(f.Blocked, body)
		case rules.ExemptEntity:
			f.Exempt = append(f.Exempt, body)
		}
	}
	return f
}
