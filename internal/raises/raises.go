// Package raises gives one customer, or everyone, a higher limit for a while. Each request gets the higher of the raise
// and the limit that would otherwise apply, and is charged to the same counter. A rule with scope: global is never raised.
package raises

import (
	"iter"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Raises applies a Table with the settings of the rules that it belongs to. It is safe for concurrent use.
type Raises struct {
	*Table
	Rules
	Keys   hiding.Keys
	Prefix customer.IPv6Prefix
	Passed time.Time // the raises that have ended at this time do not apply
}

// Rules knows the rules that a raise can name.
type Rules interface {
	// Around yields the own rules of a raise's customer, and the rules of all tiers and domains.
	Around(r schema.Raise) iter.Seq[*algorithm.Rule]
	// LimitsRaisedBy returns the limits that a raise applies to. If the rules give the customer a tier, only that
	// tier's limits are included. isNamed reports whether any rule has the raise's name, even one that it cannot raise.
	LimitsRaisedBy(r schema.Raise) (limits []Limit, isNamed bool)
}

// raise is a raise in a Table.
type raise struct {
	schema.Raise
	entityName string
	subject    subjects          // the one that the Raise names, if any
	versions   customer.Versions // of the rules that it has been applied to

	backstop *raise // only in a raise for everyone
}

func newRaise(r schema.Raise) *raise {
	added := &raise{Raise: r, subject: ofClient}
	switch {
	case r.Everyone:
		added.subject = 0
		added.backstop = backstopRaise(r)
	case r.Account != "":
		added.subject = ofAccount
	case r.IP != "":
		added.subject = ofIP
	}
	return added
}
