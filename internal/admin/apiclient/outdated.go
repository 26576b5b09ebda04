package apiclient

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/front/adminfront"
	"github.com/ringlimit/ringlimit/limit"
)

// upgradePaths may be read from a node of any release, because an operator needs them to upgrade that node.
var upgradePaths = []string{"/readyz", "/v1/members", "/v1/ring", "/v1/status", "/v1/limits", adminfront.BackupPath}

// keyPaths take a key in their body. A command sends nothing else to the HTTP port, except to ask for readiness.
var keyPaths = []string{"/v1/check", "/v1/usage", "/v1/reset"}

// checkRelease returns an error if the node is too old for req. Such a node would ignore the parameters that it does not know.
//
// A node does not tell every caller its release, but 0.8.0 is the first that accepts a key of any length. So the client
// first sends a request whose key and route are both invalid. Every node refuses it, but only an older node blames the key.
func (c *Client) checkRelease(req *http.Request) error {
	if c.isRecent || req.Method == http.MethodGet && slices.Contains(upgradePaths, req.URL.Path) {
		return nil
	}
	invalid, err := c.invalidRequest(req)
	if err != nil {
		return err
	}
	resp, err := c.http.Do(invalid)
	if err != nil {
		return fmt.Errorf("cannot connect to %s: %w", c.Base, connectionError(err))
	}
	defer resp.Body.Close()
	var refusal Error
	_ = json.NewDecoder(io.LimitReader(resp.Body, maxResponseBytes)).Decode(&refusal) // req will report a wrong token or port
	if refusal.Field == "key" {
		return fmt.Errorf("%s runs a release before 0.8.0; upgrade the nodes first, or use the ringlimit command of their release", c.Base)
	}
	c.isRecent = refusal.Field == "route"
	return nil
}

// invalidRequest returns a request with a long key and an invalid route. It suits the same port and token as req.
func (c *Client) invalidRequest(req *http.Request) (*http.Request, error) {
	key := strings.Repeat("k", limit.MaxKeyBytes+1)
	ask := Request{Method: http.MethodGet, Path: "/v1/keys/" + key + "?route=%ff"}
	if slices.Contains(keyPaths, req.URL.Path) {
		body := fmt.Appendf(nil, `{"key":%q,"route":%q}`, key, strings.Repeat("r", limit.MaxRouteBytes+1))
		ask = Request{Method: http.MethodPost, Path: req.URL.Path, Body: body}
	}
	return c.newRequest(req.Context(), ask)
}
