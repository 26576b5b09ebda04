package live

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/membership/level"
)

// This file decides when a cluster begins to store hidden names. hiddenkeys.go converts the entries.

const (
	// conversionDelay leaves time to notice older nodes that are restarting, or that have a cluster of their own.
	conversionDelay = 30 * time.Second
	// missingNodeDelay leaves time to start the previous release on a node whose upgrade has failed.
	missingNodeDelay = time.Hour
)

// ConversionDelay returns how long all members must have known hidden names before the cluster is converted.
func (r *Rules) ConversionDelay() time.Duration {
	if len(r.cfg.Peers.Others())+1 < r.cfg.Size {
		return missingNodeDelay
	}
	return conversionDelay
}

// allKnowHiddenKeys reports whether every member applies entries under hidden names.
func (r *Rules) allKnowHiddenKeys() bool {
	lowest, found := r.store.lowestMember()
	return level.Has(r.cfg.Peers.Self().Level, level.HiddenKeys) && (!found || level.Has(lowest.Level, level.HiddenKeys))
}

// waitsForRegions reports whether another region is not upgraded yet. The counters then stay as they are, so the rules
// must allow a rollback too.
func (r *Rules) waitsForRegions() bool {
	return r.cfg.RegionsUpgraded != nil && !r.store.Empty() && !r.cfg.RegionsUpgraded()
}

// convertIfDue converts the cluster once no older node can be expected. r.spelling is held.
func (r *Rules) convertIfDue(now time.Time) {
	if r.store.hiding.IsConverted() {
		return
	}
	if !r.allKnowHiddenKeys() || r.waitsForRegions() {
		r.upgraded = time.Time{}
		r.needsNoDelay = false
		return
	}
	if r.upgraded.IsZero() {
		r.upgraded = now
	}
	if !r.store.hiding.Hides() || !r.needsNoDelay && now.Sub(r.upgraded) < r.ConversionDelay() {
		return
	}
	hadRules := !r.store.Empty()
	_, warnings, err := r.mergeConversion(r.store.conversionRecords())
	warn(r.cfg.Logger, warnings)
	switch {
	case err != nil:
		r.cfg.Logger.Warn("cannot hide the keys in the rules; retrying", "error", err)
		r.upgraded = now
		r.needsNoDelay = false
	case hadRules:
		r.cfg.Logger.Info("the rules now store keys under hidden names, which versions before 0.9.0 cannot apply")
	}
}

// merge is [Store.merge] for entries that may convert the store.
func (r *Rules) merge(entries []Entry) (changed int, warnings []string, err error) {
	if r.store.hiding.IsConverted() || !slices.ContainsFunc(entries, isConversionRecord) {
		return r.store.merge(entries)
	}
	r.spelling.Lock()
	defer r.spelling.Unlock()
	return r.mergeConversion(entries)
}

// mergeConversion merges entries that have the conversion record, and gives the configured rules the same names.
// r.spelling is held.
func (r *Rules) mergeConversion(entries []Entry) (changed int, warnings []string, err error) {
	r.beginning.Lock()
	defer r.beginning.Unlock()
	changed, warnings, err = r.store.merge(entries)
	r.respellConfigured()
	return changed, warnings, err
}

// respellConfigured gives the configured rules the names that the store has. r.beginning is held.
func (r *Rules) respellConfigured() {
	if !r.store.hiding.IsConverted() {
		return
	}
	r.store.history.log.HideKeys()
	if set := r.follower.respell(); r.provisional.Load() != nil {
		r.provisional.Store(set)
	}
	wait.Signal(r.store.changed) // the others are told which rules this node has now
}
