package apiclient

import (
	"context"
	"encoding/json"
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
	body, err := json.Marshal(change)
	if err != nil {
		return changed, err
	}
	c.ExtendTimeout(blockChangeTime)
	response, err := c.Send(ctx, Request{Method: http.MethodPatch, Path: "/v1/blocked", Body: body})
	if err != nil {
		return changed, err
	}
	err = c.Decode(response.Body, &changed)
	return changed, err
}

// BansAround returns the active bans of an entry of blocked, and those of the wider entries that cover it.
func (c *Client) BansAround(ctx context.Context, entry rules.ListEntry) ([]admin.Ban, error) {
	body, err := c.Post(ctx, admin.BanPreviewPath, admin.BanRequest{Action: admin.UnblockAction, Entry: entry.Name()})
	if err != nil {
		return nil, err
	}
	var preview admin.BanPreview
	err = c.Decode(body, &preview)
	return preview.Bans, err
}

// OwnBans returns the active bans of an entry of blocked. It returns none if the request fails.
func (c *Client) OwnBans(ctx context.Context, entry rules.ListEntry) []admin.Ban {
	bans, _ := c.BansAround(ctx, entry)
	return slices.DeleteFunc(bans, func(ban admin.Ban) bool { return ban.Entry != entry.Name() })
}
