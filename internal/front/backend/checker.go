// Package backend says what the servers, the middleware and package limiter ask of whatever decides their requests.
// The servers require a [Node]. The others take any [front.Checker], and [Probe] finds out what else it can do.
package backend

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Complete has the methods that all of ringlimit's own checkers have. A program's wrapper may lack some.
type Complete interface {
	front.Checker
	ChargeRefunder
	resetter
	usageReporter
}

// A ChargeRefunder refunds only the limits that the verdict of an earlier check lists as charged.
type ChargeRefunder interface {
	RefundCharged(ctx context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error)
}

type resetter interface {
	// Reset gives a client its whole quota back; see ringlimit.Node.Reset.
	Reset(ctx context.Context, req limit.Request, rule string) (limit.ResetResult, error)
}

type usageReporter interface {
	// Usage reports what a client has used of its limits; see ringlimit.Node.Usage.
	Usage(ctx context.Context, req limit.Request) (limit.Usage, error)
}

// A Clock replaces the real time in response headers, delays and pauses. Only the limiter of package ringlimittest has one.
type Clock interface {
	Now() time.Time
	Sleep(ctx context.Context, d time.Duration) error // returns the error of ctx if ctx ends
}

// Abilities has everything that a [front.Checker] can do. It is no front.Checker itself, because a second [Probe] would
// not find its fields.
type Abilities struct {
	Checker front.Checker
	Local

	// These are nil if the checker lacks the methods.
	RefundCharged func(ctx context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error)
	Reset         func(ctx context.Context, req limit.Request, rule string) (limit.ResetResult, error)
	Usage         func(ctx context.Context, req limit.Request) (limit.Usage, error)
	Acquirer      wait.Acquirer
	Clock         Clock
}

// Probe returns the abilities of c. No other code looks for the methods of a checker at run time.
func Probe(c front.Checker) *Abilities {
	probed := &Abilities{Checker: c, Local: NoLocal{}}
	if c, ok := c.(Hider); ok { // the checker's own methods take precedence
		probed.Local = viaHider{c}
		probed.Acquirer = viaHider{c}
	}
	if c, ok := c.(Local); ok {
		probed.Local = c
	}
	if c, ok := c.(wait.Acquirer); ok {
		probed.Acquirer = c
	}
	if c, ok := c.(ChargeRefunder); ok {
		probed.RefundCharged = c.RefundCharged
	}
	if c, ok := c.(resetter); ok {
		probed.Reset = c.Reset
	}
	if c, ok := c.(usageReporter); ok {
		probed.Usage = c.Usage
	}
	probed.Clock, _ = c.(Clock)
	return probed
}
