// Package searching marks the usage reports and resets that an operator asks for. They search all counters of the
// cluster for the customer's, which costs too much for the reports and resets that programs make for each request.
package searching

import "context"

type key struct{}

// With returns a context for a report or reset that searches the counters.
func With(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// Wanted reports whether the context comes from [With].
func Wanted(ctx context.Context) bool { return ctx.Value(key{}) == true }

// OnlyIfWanted returns a context for a reset whose caller has chosen whether to search. Without it, a reset also searches
// if it may be meant for a limit in code.
func OnlyIfWanted(ctx context.Context) context.Context {
	return context.WithValue(ctx, key{}, Wanted(ctx))
}

// Decided reports whether the context comes from [With] or [OnlyIfWanted].
func Decided(ctx context.Context) bool { return ctx.Value(key{}) != nil }
