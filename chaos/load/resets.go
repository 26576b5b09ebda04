package load

import (
	"context"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// Resets asks, without taking anything, when each key's whole budget is back.
func (c *Clients) Resets(ctx context.Context, keys []uint32) (map[uint32]time.Time, error) {
	at := map[uint32]time.Time{}
	for _, key := range keys {
		a := c.ask(key)
		a.Peek = true
		var got answer
		_, fault, ok := c.call(ctx, func(ctx context.Context, d *Endpoint) (err error) {
			got, err = d.check(ctx, a)
			return err
		})
		if !ok || fault != history.Answered || got.Source == history.Fallback.String() {
			return nil, fmt.Errorf("%s could not be asked for: %s", a.Key, c.LastError())
		}
		at[key] = got.ResetAt
	}
	return at, nil
}

// ResetUsage sets a key's usage to zero. It returns nil only if a node confirms the reset without a warning.
func (c *Clients) ResetUsage(ctx context.Context, key uint32) error {
	var got struct {
		UnreachedNodes []string `json:"unreached_nodes"`
	}
	_, fault, ok := c.call(ctx, func(ctx context.Context, e *Endpoint) error {
		return e.post(ctx, "/v1/reset", c.ask(key), &got)
	})
	name := c.Keys.Name(key)
	switch {
	case !ok || fault == history.Refused:
		return fmt.Errorf("cannot reset %s: no node is ready", name)
	case fault != history.Answered:
		return fmt.Errorf("cannot reset %s: %s", name, c.LastError())
	case len(got.UnreachedNodes) > 0:
		return fmt.Errorf("the reset of %s did not reach %v", name, got.UnreachedNodes)
	}
	return nil
}
