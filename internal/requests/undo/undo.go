// Package undo marks the refund of a request that was denied after it had been counted. A node answers such a refund at
// once, and repeats it until the counter's owner has it.
package undo

import (
	"context"
	"time"
)

type key struct{}

// Context returns a context for the refund of a request that was counted so long ago.
func Context(ctx context.Context, age time.Duration) context.Context {
	return context.WithValue(ctx, key{}, max(1, age))
}

// Age returns the age that was given to [Context], or 0.
func Age(ctx context.Context) time.Duration {
	age, _ := ctx.Value(key{}).(time.Duration)
	return age
}
