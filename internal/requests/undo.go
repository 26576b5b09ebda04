package requests

import (
	"context"
	"time"
)

type undoKey struct{}

// WithUndo returns a context for the refund of a request that was counted so long ago, and then denied. A node answers
// such a refund at once, and repeats it until the counter's owner has it.
func WithUndo(ctx context.Context, age time.Duration) context.Context {
	return context.WithValue(ctx, undoKey{}, max(1, age))
}

// UndoAge returns the age that was given to [WithUndo], or 0.
func UndoAge(ctx context.Context) time.Duration {
	age, _ := ctx.Value(undoKey{}).(time.Duration)
	return age
}
