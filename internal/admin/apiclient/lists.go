package apiclient

import (
	"context"
	"errors"
	"net/http"
	"net/url"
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
