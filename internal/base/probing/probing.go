// Package probing marks the peeks with which a program finds out whether the nodes accept it. The Go client sends such a
// peek to all nodes, so that a node that hangs or is down cannot hide the refusal of another.
package probing

import "context"

type key struct{}

// Context returns the context for such a peek.
func Context(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// Marked reports whether ctx comes from [Context].
func Marked(ctx context.Context) bool { return ctx.Value(key{}) != nil }
