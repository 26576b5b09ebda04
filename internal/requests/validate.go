package requests

import (
	"fmt"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/limit"
)

// Validate returns an *[limit.InputError] if the request is invalid.
func Validate(r *limit.Request) error {
	switch {
	case r.Key == "":
		return &limit.InputError{Field: "key", Problem: "is empty; it must name who is limited"}
	case len(r.Key) > limit.MaxKeyBytes:
		return &limit.InputError{Field: "key", Problem: fmt.Sprintf("is %d bytes long; at most %d are allowed", len(r.Key), limit.MaxKeyBytes)}
	case !utf8.ValidString(r.Key):
		return &limit.InputError{Field: "key", Problem: "is not valid UTF-8"}
	case r.Cost < 0 && r.Cost != free.Cost || r.Cost > limit.MaxCost:
		return &limit.InputError{Field: "cost", Problem: fmt.Sprintf("is %d; it must be an integer from 0 to %d", r.Cost, int64(limit.MaxCost))}
	case r.Estimate < 0 || r.Estimate > limit.MaxCost:
		return &limit.InputError{Field: "estimate", Problem: fmt.Sprintf("is %d; it must be an integer from 1 to %d", r.Estimate, int64(limit.MaxCost))}
	case r.Estimate > 0 && r.Cost != 0:
		return &limit.InputError{Field: "estimate", Problem: "cannot be combined with cost; send either the maximum cost or an estimate"}
	}
	return validateDimensions(r)
}

func validateDimensions(r *limit.Request) error {
	switch {
	case r.Client != "" && (len(r.Client) > limit.MaxKeyBytes || !utf8.ValidString(r.Client)):
		return &limit.InputError{Field: "client", Problem: fmt.Sprintf("must be valid UTF-8 of at most %d bytes", limit.MaxKeyBytes)}
	case len(r.Route) > limit.MaxRouteBytes:
		return &limit.InputError{Field: "route", Problem: fmt.Sprintf("is %d bytes long; at most %d are allowed", len(r.Route), limit.MaxRouteBytes)}
	case r.Route != "" && !utf8.ValidString(r.Route):
		return &limit.InputError{Field: "route", Problem: "is not valid UTF-8"}
	case len(r.Attributes) > limit.MaxAttributes:
		return &limit.InputError{Field: "attributes", Problem: fmt.Sprintf("has %d entries; at most %d are allowed", len(r.Attributes), limit.MaxAttributes)}
	}
	if len(r.Attributes) == 0 {
		return nil // faster than ranging over an empty map
	}
	for name, value := range r.Attributes {
		if len(value) > limit.MaxKeyBytes || !utf8.ValidString(value) {
			return &limit.InputError{Field: "attributes." + name, Problem: fmt.Sprintf("must be valid UTF-8 of at most %d bytes", limit.MaxKeyBytes)}
		}
	}
	return nil
}

// ValidateQuery is like [Validate], for a usage report, a reset or a lookup. These can have an account in
// place of a key.
func ValidateQuery(r *limit.Request) error {
	if !IsForAccount(r) {
		return Validate(r)
	}
	if r.Limit != nil {
		return &limit.InputError{Field: "key", Problem: "is missing; a limit in the request counts by key, not by account"}
	}
	withKey := *r
	withKey.Key = limit.AccountAttribute
	return Validate(&withKey)
}
