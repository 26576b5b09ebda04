package apiclient

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/ringlimit/ringlimit/internal/front/adminfront"
	"github.com/ringlimit/ringlimit/internal/status"
)

// Search asks the node which client an operator means by a text.
func (c *Client) Search(ctx context.Context, typed string) (found status.Lookup, err error) {
	body, _ := json.Marshal(map[string]string{"search": typed}) // strings only
	response, err := c.Send(ctx, Request{Method: http.MethodPost, Path: adminfront.LookupPath, Body: body})
	if err != nil {
		return found, err
	}
	err = c.Decode(response.Body, &found)
	return found, err
}
