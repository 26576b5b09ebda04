// Package rulestest lets tests of internal packages write their rules in Go.
package rulestest

import (
	internal "github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/rules"
)

// Set is the internal form of a [rules.Set]. With this name, a test needs only one package that is called rules.
type Set = internal.Set

// MustNew is like [rules.MustNew], but returns the internal form.
func MustNew(entries ...rules.Entry) *Set { return Internal(rules.MustNew(entries...)) }

// Internal and Public convert between the two forms.
func Internal(set *rules.Set) *Set { return internal.Unwrap(set) }
func Public(set *Set) *rules.Set   { return internal.Wrap[rules.Set](set) }
