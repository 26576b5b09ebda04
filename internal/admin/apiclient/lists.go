package apiclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/rules"
)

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
