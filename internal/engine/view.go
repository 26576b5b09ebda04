package engine

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
)

// ViewConfig makes a view of the usage see the rules and the counters that checks see.
type ViewConfig struct {
	Rules       func() *rules.Set // returns the rules that apply now
	NewMatches  func() match.Matches
	Counters    Counters
	Now         func() time.Time
	Failed      func() error // returns the error that all requests get, or nil
	Namer       *rules.Namer // nil if clients are counted by their keys
	NamerReady  func() bool
	RegionShare func(*algorithm.Rule) *algorithm.Rule // nil if the whole of a global limit applies
	Privacy     privacy.Policy

	// KeysAreCredentials reports whether to hide a key of which nothing says whether it is a credential.
	KeysAreCredentials func() bool

	// HasCallerLimits reports whether the node knows of any limit in code. It may be nil.
	HasCallerLimits func() bool
}

// ViewConfig returns the Engine's own parts.
func (e *Engine) ViewConfig() ViewConfig {
	return ViewConfig{
		Rules:       e.rules,
		NewMatches:  e.newMatches,
		Counters:    e.cfg.Counters,
		Now:         e.now,
		Failed:      e.failed,
		Namer:       e.cfg.Namer,
		NamerReady:  e.cfg.NamerReady,
		RegionShare: e.cfg.RegionPart,
		Privacy:     e.cfg.Privacy,

		KeysAreCredentials: e.SawCredential,
		HasCallerLimits:    e.callers.any,
	}
}
