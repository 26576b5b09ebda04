package apiclient

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/status"
)

// Search asks the node which client an operator means by a text.
func (c *Client) Search(ctx context.Context, typed string) (found status.Lookup, err error) {
	_, err = c.call(ctx, Request{Path: admin.LookupPath}, map[string]string{"search": typed}, &found)
	return found, err
}

// SearchDescriptors is like [Client.Search], but reads the text only as a value in Envoy's descriptors.
func (c *Client) SearchDescriptors(ctx context.Context, value string) (found status.Lookup, err error) {
	subject := status.Subject{Kind: status.DescriptorSubject, Name: value}
	_, err = c.call(ctx, Request{Path: admin.LookupPath}, map[string]status.Subject{"subject": subject}, &found)
	return found, err
}

// Explain asks the node which rules apply to a request. [admin.ExplainPath] has the types of the result.
func (c *Client) Explain(ctx context.Context, asked admin.ExplainRequest, result any) error {
	_, err := c.call(ctx, Request{Path: admin.ExplainPath, Level: 1}, asked, result)
	return err
}
