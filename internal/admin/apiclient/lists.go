package apiclient

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// List returns the entries of blocked or exempt.
func (c *Client) List(ctx context.Context, kind rules.EntityKind) ([]rules.ListEntry, error) {
	return c.list(ctx, kind, "")
}

// BlockedFor returns the entries that a command has banned for a reason.
func (c *Client) BlockedFor(ctx context.Context, reason string) ([]rules.ListEntry, error) {
	return c.list(ctx, rules.BlockedEntity, "?reason="+url.QueryEscape(reason))
}

func (c *Client) list(ctx context.Context, kind rules.EntityKind, query string) ([]rules.ListEntry, error) {
	var lists map[rules.EntityKind][]rules.ListEntry
	_, err := c.Get(ctx, "/v1/"+string(kind)+query, &lists)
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

// blockChangeTime is the extra time that a node gets to write a long list.
const blockChangeTime = time.Minute

// ChangeBlocks blocks or unblocks many addresses in one change.
func (c *Client) ChangeBlocks(ctx context.Context, change rules.BlockChange) (changed admin.ChangedBlocks, err error) {
	c.ExtendTimeout(blockChangeTime)
	_, err = c.call(ctx, Request{Method: http.MethodPatch, Path: "/v1/blocked"}, change, &changed)
	return changed, err
}

// Unban ends the ban of one entry of blocked.
func (c *Client) Unban(ctx context.Context, asked admin.UnbanRequest) (result admin.Unbanned, err error) {
	if asked.Visitor {
		c.ExtendTimeout(blockChangeTime) // the node may search the cluster for the visitor
	}
	_, err = c.call(ctx, Request{Path: admin.UnbanPath, IsChange: true, Level: 1}, asked, &result)
	return result, err
}

// OwnBans returns the active bans of an entry of blocked. It returns none if the request fails.
func (c *Client) OwnBans(ctx context.Context, entry rules.ListEntry) []admin.Ban {
	var preview admin.BanPreview
	_, _ = c.call(ctx, Request{Path: admin.BanPreviewPath}, admin.BanRequest{Action: admin.UnblockAction, Entry: entry.Name()}, &preview)
	return slices.DeleteFunc(preview.Bans, func(ban admin.Ban) bool { return ban.Entry != entry.Name() })
}
