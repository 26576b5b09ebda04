package backend

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Local has the methods that need the rules and the metrics in this process.
type Local interface {
	// CheckLists answers a request that is blocked or exempt, and reports whether it is. The request needs no key, and
	// its Route may be longer than limit.MaxRouteBytes.
	CheckLists(req limit.Request) (v limit.Verdict, listed bool)
	// CountedAttributes maps each attribute that a rule counts by to the name of one such rule. The caller must not
	// change the map.
	CountedAttributes() map[string]string
	// Unidentified counts a request whose client could not be identified.
	Unidentified(reason string)
}

// NoLocal is the Local of a checker that has neither rules nor metrics.
type NoLocal struct{}

func (NoLocal) CheckLists(limit.Request) (limit.Verdict, bool) { return limit.Verdict{}, false }
func (NoLocal) CountedAttributes() map[string]string           { return nil }
func (NoLocal) Unidentified(string)                            {}

// Hidden carries a Local and an Acquirer in a public type, without adding to the methods that programs see. The type embeds it, so
// [Probe] also finds them in a program's wrapper that embeds that type.
type Hidden struct {
	local    Local
	acquirer wait.Acquirer
}

// Hide returns a Hidden that carries local and acquirer.
func Hide(local Local, acquirer wait.Acquirer) Hidden { return Hidden{local, acquirer} }

func (h Hidden) hiddenLocal() Local { return h.local }

func (h Hidden) hiddenAcquirer() wait.Acquirer { return h.acquirer }

// A Hider is a type that embeds [Hidden].
type Hider interface {
	hiddenLocal() Local
	hiddenAcquirer() wait.Acquirer
}

// viaHider finds the hidden parts anew for each call, because a wrapper may get or replace its node later.
type viaHider struct{ Hider }

func (v viaHider) CheckLists(req limit.Request) (limit.Verdict, bool) {
	return v.hiddenLocal().CheckLists(req)
}

func (v viaHider) CountedAttributes() map[string]string { return v.hiddenLocal().CountedAttributes() }

func (v viaHider) Unidentified(reason string) { v.hiddenLocal().Unidentified(reason) }

func (v viaHider) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	return v.hiddenAcquirer().Acquire(ctx, w)
}

func (v viaHider) Pause(ctx context.Context, checks []limit.Request, d time.Duration) error {
	return v.hiddenAcquirer().Pause(ctx, checks, d)
}
