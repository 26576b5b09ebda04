package engine

import "github.com/ringlimit/ringlimit/internal/usage"

// ViewConfig returns the part of a view's configuration that makes it see the rules and counters that checks see.
func (e *Engine) ViewConfig() usage.Config {
	return usage.Config{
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
