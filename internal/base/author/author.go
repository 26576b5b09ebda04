// Package author passes the author of a change, such as "helpdesk at 10.0.0.7:5555", from the admin API
// to the log and the history.
package author

import "context"

type key struct{}

// With returns a context for the changes that name asks for.
func With(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, key{}, name)
}

// Of returns the name that [With] has set, or "".
func Of(ctx context.Context) string {
	name, _ := ctx.Value(key{}).(string)
	return name
}
