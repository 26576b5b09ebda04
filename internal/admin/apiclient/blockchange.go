package apiclient

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// blockChangeTime is the extra time that a node gets to write a long list.
const blockChangeTime = time.Minute

// ChangeBlocks blocks or unblocks many addresses in one change.
func (c *Client) ChangeBlocks(ctx context.Context, change rules.BlockChange) (changed admin.ChangedBlocks, err error) {
	c.ExtendTimeout(blockChangeTime)
	err = c.call(ctx, Request{Method: http.MethodPatch, Path: "/v1/blocked"}, change, &changed)
	return changed, err
}

// Unban ends the ban of one entry of blocked.
func (c *Client) Unban(ctx context.Context, asked admin.UnbanRequest) (result admin.Unbanned, err error) {
	if asked.Visitor {
		c.ExtendTimeout(blockChangeTime) // the node may search the cluster for the visitor
	}
	err = c.call(ctx, Request{Path: admin.UnbanPath, IsChange: true, Level: 1}, asked, &result)
	return result, err
}

// OwnBans returns the active bans of an entry of blocked. It returns none if the request fails.
func (c *Client) OwnBans(ctx context.Context, entry rules.ListEntry) []admin.Ban {
	var preview admin.BanPreview
	_ = c.call(ctx, Request{Path: admin.BanPreviewPath}, admin.BanRequest{Action: admin.UnblockAction, Entry: entry.Name()}, &preview)
	return slices.DeleteFunc(preview.Bans, func(ban admin.Ban) bool { return ban.Entry != entry.Name() })
}
