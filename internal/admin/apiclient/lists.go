package apiclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/hiding"
	"github.com/ringlimit/ringlimit/limit"
)

var listKinds = []rules.EntityKind{rules.BlockedEntity, rules.ExemptEntity}

// IsNotFound reports whether a node has answered with status 404.
func IsNotFound(err error) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Status == http.StatusNotFound
}

// List returns the entries of blocked or exempt.
func (c *Client) List(ctx context.Context, kind rules.EntityKind) ([]rules.ListEntry, error) {
	return c.list(ctx, kind, "")
}

// BlockedFor returns the entries that a command has banned for a reason.
func (c *Client) BlockedFor(ctx context.Context, reason string) ([]rules.ListEntry, error) {
	return c.list(ctx, rules.BlockedEntity, "?reason="+url.QueryEscape(reason))
}

func (c *Client) list(ctx context.Context, kind rules.EntityKind, query string) ([]rules.ListEntry, error) {
	body, err := c.Get(ctx, "/v1/"+string(kind)+query)
	if err != nil {
		return nil, err
	}
	var lists map[rules.EntityKind][]rules.ListEntry
	err = c.Decode(body, &lists)
	return lists[kind], err
}

// publishedListsIn returns the names in [admin.PublishedListsHeader].
func publishedListsIn(h http.Header) (names []string) {
	for encoded := range strings.SplitSeq(h.Get(admin.PublishedListsHeader), ",") {
		name, _ := url.PathUnescape(encoded)
		if name != "" {
			names = append(names, name)
		}
	}
	return names
}

// ErrOnlyInRuleFile means that a command's ban is already deleted, and that the rule file's ban remains.
var ErrOnlyInRuleFile = errors.New("only the rule file's ban remains")

// InListError means that an address has no manual ban, and that a published list bans it.
type InListError struct{ List string }

func (e *InListError) Error() string {
	return fmt.Sprintf("is blocked by the published list %q", e.List)
}

// Unblock deletes an entry of blocked. With liftFile, it also lifts the rule file's entry.
func (c *Client) Unblock(ctx context.Context, e rules.ListEntry, liftFile bool) (Response, error) {
	path := admin.EntityPath(rules.EntityName{Kind: rules.BlockedEntity, Name: e.Name()})
	response, err := c.Send(ctx, Request{Method: http.MethodDelete, Path: path})
	mayRemain := IsNotFound(err) || liftFile && response.RuleFileUntil != ""
	if !mayRemain {
		return response, err
	}
	remaining, err := c.Send(ctx, Request{Method: http.MethodGet, Path: path})
	if err != nil {
		return Response{}, err
	}
	bans := c.OwnBans(ctx, e)
	inFile := slices.ContainsFunc(bans, func(ban admin.Ban) bool { return ban.Source == admin.RuleFileBan })
	list := slices.IndexFunc(bans, func(ban admin.Ban) bool { return ban.Source == admin.ListBan })
	if list >= 0 && (!liftFile || !inFile) {
		return Response{}, &InListError{bans[list].Reason}
	}
	if !liftFile {
		return Response{}, ErrOnlyInRuleFile
	}
	return c.Send(ctx, Request{Method: http.MethodDelete, Path: path, IfMatch: `"` + remaining.ETag + `"`})
}

// addListBodies adds the entries of a list to bodies. It keeps their text, so that a field of a later version
// is noticed.
func (c *Client) addListBodies(bodies map[rules.EntityName][]byte, kind rules.EntityKind, entries []json.RawMessage) error {
	for _, body := range entries {
		var e rules.ListEntry
		if err := c.Decode(body, &e); err != nil {
			return err
		}
		name, _ := e.Entity(kind)
		bodies[name] = body
	}
	return nil
}

// withLists returns set with the node's exemptions, and with the bans that may match the request.
func (c *Client) withLists(ctx context.Context, set *rules.Set, req *limit.Request) (*rules.Set, error) {
	blocked, err := c.bansFor(ctx, req)
	if err != nil {
		return nil, err
	}
	exempt, err := c.List(ctx, rules.ExemptEntity)
	if err != nil {
		return nil, err
	}
	bodies := map[rules.EntityName][]byte{}
	if err := c.addEntries(ctx, bodies, rules.BlockedEntity, blocked, req.Key); err != nil {
		return nil, err
	}
	if err := c.addEntries(ctx, bodies, rules.ExemptEntity, exempt, req.Key); err != nil {
		return nil, err
	}
	set, _ = set.WithLenient(bodies)
	return set, nil
}

// addEntries adds the entries of a list to bodies. An entry for the hash of key gets the key itself.
func (c *Client) addEntries(ctx context.Context, bodies map[rules.EntityName][]byte, kind rules.EntityKind, entries []rules.ListEntry, key string) error {
	candidates := map[rules.ListEntry]bool{} // the hashed entries, as they would be for this key
	for _, e := range entries {
		name, body := e.Entity(kind)
		bodies[name] = body
		if key != "" && hiding.IsKeyedHash(e.Client) {
			candidates[rules.ListEntry{IP: e.IP, Client: key, Account: e.Account, Route: e.Route, Secret: true}] = true
		}
	}
	for e := range candidates {
		if err := c.unhashEntry(ctx, bodies, kind, e); err != nil {
			return err
		}
	}
	return nil
}

// UnhashLists is like unhashClients, for the entries of blocked and exempt.
func (c *Client) UnhashLists(ctx context.Context, set, file *rules.Set) (*rules.Set, error) {
	set = withKeysOf(file, set)
	bodies := map[rules.EntityName][]byte{}
	for _, kind := range listKinds {
		if !hasHashedKeys(set, kind) {
			continue
		}
		for e := range rules.ListEntries(file, kind) {
			name, _ := e.Entity(kind)
			if _, exists := set.Entity(name); e.Client == "" || exists && !e.Secret {
				continue
			}
			if err := c.unhashEntry(ctx, bodies, kind, e); err != nil {
				return nil, err
			}
		}
	}
	set, _ = set.WithLenient(bodies)
	return set, nil
}

// unhashEntry asks whether the node stores an entry like e under a hash. If so, it adds the changes to bodies
// that replace the hash with the key.
func (c *Client) unhashEntry(ctx context.Context, bodies map[rules.EntityName][]byte, kind rules.EntityKind, e rules.ListEntry) error {
	body, err := c.Get(ctx, admin.EntityPath(rules.EntityName{Kind: kind, Name: e.Name()}))
	if IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	var stored rules.ListEntry
	if err := c.Decode(body, &stored); err != nil || stored.Client == e.Client {
		return err
	}
	hashed, _ := stored.Entity(kind)
	bodies[hashed] = nil
	stored.Client = e.Client
	stored.Secret = e.Secret
	name, body := stored.Entity(kind)
	bodies[name] = body
	return nil
}
