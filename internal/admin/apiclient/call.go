package apiclient

import (
	"context"
	"net/http"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// call sends a POST with asked as its JSON, and decodes the response into result.
func (c *Client) call(ctx context.Context, ask Request, asked, result any) (err error) {
	ask.Method = http.MethodPost
	ask.Body, err = json.Marshal(asked, jsontext.AllowInvalidUTF8(true))
	if err != nil {
		return err
	}
	response, err := c.Send(ctx, ask)
	if err != nil {
		return err
	}
	return c.Decode(response.Body, result)
}
