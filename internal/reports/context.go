package reports

import "context"

type suppressedKey struct{}

// Suppress returns a context whose calls are not reported, because their counters have only a provisional name.
func Suppress(ctx context.Context) context.Context {
	return context.WithValue(ctx, suppressedKey{}, true)
}

// IsSuppressed reports whether the context comes from [Suppress].
func IsSuppressed(ctx context.Context) bool { return ctx.Value(suppressedKey{}) != nil }
