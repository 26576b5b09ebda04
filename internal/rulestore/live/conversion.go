package live

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
)

// This file decides when a cluster begins to store hidden names. hiddenkeys.go converts the entries.

// retryConversion is the time between two attempts to convert a store whose file cannot be written.
const retryConversion = 30 * time.Second

// convertIfDue converts the store if this node hides keys. r.spelling is held.
func (r *Rules) convertIfDue(now time.Time) {
	if r.store.hiding.IsConverted() || !r.store.hiding.Hides() || now.Before(r.nextConversion) {
		return
	}
	hadRules := !r.store.Empty()
	_, warnings, err := r.mergeConversion(r.store.conversionRecords())
	warn(r.cfg.Logger, warnings)
	switch {
	case err != nil:
		r.cfg.Logger.Warn("cannot hide the keys in the rules; retrying", "error", err)
		r.nextConversion = now.Add(retryConversion)
	case hadRules:
		r.cfg.Logger.Info("the rules now store keys under hidden names")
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

// mergeAndWarn is merge, but logs the warnings.
func (r *Rules) mergeAndWarn(entries []Entry) error {
	_, warnings, err := r.merge(entries)
	warn(r.cfg.Logger, warnings)
	return err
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
	timing.Signal(r.store.changed) // the others are told which rules this node has now
}
