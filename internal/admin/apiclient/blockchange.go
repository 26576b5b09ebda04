package apiclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/rules"
)

// blockChangeTime is the extra time that a node gets to write a long list.
const blockChangeTime = time.Minute

// ChangeBlocks blocks or unblocks many addresses in one change.
func (c *Client) ChangeBlocks(ctx context.Context, change rules.BlockChange) (counts rules.BlockCounts, err error) {
	body, err := json.Marshal(change)
	if err != nil {
		return counts, err
	}
	c.ExtendTimeout(blockChangeTime)
	response, err := c.Send(ctx, Request{Method: http.MethodPatch, Path: "/v1/blocked", Body: body})
	if refused, ok := errors.AsType[*Error](err); ok && refused.Status == http.StatusMethodNotAllowed {
		return counts, fmt.Errorf("%s cannot change many blocks at once; upgrade that node", c.Base)
	}
	if err != nil {
		return counts, err
	}
	err = c.Decode(response.Body, &counts)
	return counts, err
}
