package apiclient

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/hiding"
	"github.com/ringlimit/ringlimit/limit"
)

// Rules returns all rules that the node uses.
func (c *Client) Rules(ctx context.Context) (*rules.Set, error) {
	body, err := c.Get(ctx, "/v1/limits")
	if err != nil {
		return nil, err
	}
	var all struct {
		Tiers, Clients, Accounts, Domains map[string]json.RawMessage
		Regions                           json.RawMessage
		Blocked, Exempt                   []json.RawMessage
	}
	if err := c.Decode(body, &all); err != nil {
		return nil, err
	}
	bodies := map[rules.EntityName][]byte{}
	for name, body := range all.Tiers {
		bodies[rules.EntityName{Kind: rules.TierEntity, Name: name}] = body
	}
	for name, body := range all.Clients {
		bodies[rules.EntityName{Kind: rules.ClientEntity, Name: name}] = body
	}
	for name, body := range all.Accounts {
		bodies[rules.EntityName{Kind: rules.AccountEntity, Name: name}] = body
	}
	for name, body := range all.Domains {
		bodies[rules.EntityName{Kind: rules.DomainEntity, Name: name}] = body
	}
	if all.Regions != nil {
		bodies[rules.EntityName{Kind: rules.RegionsEntity, Name: rules.RegionList}] = all.Regions
	}
	err = errors.Join(c.addListBodies(bodies, rules.BlockedEntity, all.Blocked), c.addListBodies(bodies, rules.ExemptEntity, all.Exempt))
	if err != nil {
		return nil, err
	}
	return c.compile(bodies)
}

// RulesForComparison is like Rules, but names the clients that are stored under a hash as file does, so that the two can be
// compared.
func (c *Client) RulesForComparison(ctx context.Context, file *rules.Set) (*rules.Set, error) {
	set, err := c.Rules(ctx)
	if err != nil {
		return nil, err
	}
	set, err = c.unhashClients(ctx, withKeysOf(file, set), file)
	if err != nil {
		return nil, err
	}
	return c.UnhashLists(ctx, set, file)
}

// hasHashedKeys reports whether any entry of the kind is stored under a hash that only the nodes can compute.
func hasHashedKeys(set *rules.Set, kind rules.EntityKind) bool {
	for name, body := range set.Entities() {
		if name.Kind == kind && hiding.IsKeyedHash(hiding.KeyOf(name, body)) {
			return true
		}
	}
	return false
}

// unhashClients returns set with the hashed names of clients replaced by the keys that file has for them. It asks the
// node for each key that set lacks, because only nodes can hash one.
func (c *Client) unhashClients(ctx context.Context, set, file *rules.Set) (*rules.Set, error) {
	if !hasHashedKeys(set, rules.ClientEntity) {
		return set, nil
	}
	secret := file.SecretClients()
	bodies := map[rules.EntityName][]byte{}
	defer c.http.CloseIdleConnections()
	for name := range file.Entities() {
		_, isSecret := slices.BinarySearch(secret, name.Name)
		if _, exists := set.Entity(name); name.Kind != rules.ClientEntity || exists && !isSecret {
			continue
		}
		found, err := c.exchange(ctx, Request{Method: http.MethodGet, Path: admin.EntityPath(name)})
		if refused, ok := errors.AsType[*Error](err); ok && refused.Status == http.StatusNotFound || err == nil && found.Location == "" {
			continue
		}
		if err != nil {
			return nil, err
		}
		hashed, err := url.PathUnescape(path.Base(found.Location))
		if err != nil {
			return nil, fmt.Errorf("%s sent an invalid Content-Location: %w", c.Base, err)
		}
		bodies[rules.EntityName{Kind: rules.ClientEntity, Name: hashed}] = nil
		bodies[name] = found.Body
		if isSecret {
			bodies[name] = withSecret(found.Body, true)
		}
	}
	set, _ = set.WithLenient(bodies)
	return set, nil
}

// compile compiles the rules of a node. It accepts a client whose tier does not exist, but not
// rules that this version cannot read.
func (c *Client) compile(bodies map[rules.EntityName][]byte) (*rules.Set, error) {
	set, warnings := new(rules.Set).WithLenient(bodies)
	n := 0
	for range set.Entities() {
		n++
	}
	if n != len(bodies) {
		return nil, fmt.Errorf("%s has rules that this version cannot read: %s", c.Base, warnings[0])
	}
	return set, nil
}

// RulesFor returns the node's rules that could apply to the request, with the node's settings
// for them.
func (c *Client) RulesFor(ctx context.Context, req *limit.Request) (*rules.Set, error) {
	set, err := c.entitiesFor(ctx, req)
	if err == nil {
		set, err = c.withLists(ctx, set, req)
	}
	if err != nil {
		return nil, err
	}
	if c.ignorePathCase {
		set = set.IgnoringPathCase()
	}
	if c.ipv6Prefix > 0 {
		set = set.WithIPv6Prefix(c.ipv6Prefix)
	}
	return set, nil
}

// entitiesFor fetches at most six entities, however many there are, unless the lookup of an address fails.
func (c *Client) entitiesFor(ctx context.Context, req *limit.Request) (*rules.Set, error) {
	bodies := map[rules.EntityName][]byte{}
	client, err := c.fetch(ctx, rules.EntityName{Kind: rules.ClientEntity, Name: req.Key}, bodies)
	if err != nil {
		return nil, err
	}
	addr := strings.TrimPrefix(req.Key, "ip:")
	if _, err := respond.ParseIP("key", addr); err == nil && addr != "" && len(bodies) == 0 {
		network, known := c.networkEntry(ctx, addr)
		if !known {
			return c.Rules(ctx) // any client's entry may be for its network
		}
		client, err = c.fetch(ctx, rules.EntityName{Kind: rules.ClientEntity, Name: network}, bodies)
		if err != nil {
			return nil, err
		}
	}
	accountName := cmp.Or(client.Account, req.Attributes[limit.AccountAttribute])
	account, err := c.fetch(ctx, rules.EntityName{Kind: rules.AccountEntity, Name: accountName}, bodies)
	if err != nil {
		return nil, err
	}
	for _, tier := range []string{req.Tier, client.Tier, account.Tier, rules.DefaultTier} {
		if _, err := c.fetch(ctx, rules.EntityName{Kind: rules.TierEntity, Name: tier}, bodies); err != nil {
			return nil, err
		}
	}
	if _, exists := bodies[rules.EntityName{Kind: rules.TierEntity, Name: req.Tier}]; req.Tier != "" && !exists {
		return nil, fmt.Errorf("tier: %q is unknown at %s; ringlimit rules get lists the tiers", req.Tier, c.Base)
	}
	return c.compile(bodies)
}

// references are the other entities that a client or account names.
type references struct{ Tier, Account string }

// fetch adds an entity to bodies if it exists. No entity has an empty name.
func (c *Client) fetch(ctx context.Context, n rules.EntityName, bodies map[rules.EntityName][]byte) (named references, err error) {
	if n.Name == "" {
		return named, nil
	}
	body, err := c.Get(ctx, admin.EntityPath(n))
	if IsNotFound(err) {
		return named, nil
	}
	if err != nil {
		return named, err
	}
	bodies[n] = body
	err = c.Decode(body, &named)
	return named, err
}
