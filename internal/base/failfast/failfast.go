// Package failfast marks the calls of the Go client that have another way to be decided. Such a call fails at once if all
// nodes hang, where an ordinary call would wait for its timeout.
package failfast

import "context"

type key struct{}

// Context returns the context for such a call.
func Context(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// Marked reports whether ctx comes from [Context].
func Marked(ctx context.Context) bool { return ctx.Value(key{}) != nil }
