// Package localonly marks the calls that must stay on this node.
package localonly

import (
	"context"
	"time"
)

type key struct{}

// Context returns a context for calls that ask no other node, now or later. For the counters of other nodes,
// on_failure answers at once, and what it allows is not reported to the owner.
func Context(ctx context.Context) context.Context {
	ctx, cancel := context.WithDeadline(context.WithValue(ctx, key{}, true), time.Unix(0, 0))
	cancel()
	return ctx
}

// Is reports whether ctx comes from [Context].
func Is(ctx context.Context) bool { return ctx.Value(key{}) != nil }
