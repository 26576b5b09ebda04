package engine

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/internal/base/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// isCredential reports whether the request's key must not be stored or shown.
func isCredential(req *limit.Request) bool { return req.Secret && !req.Readable }

// spell gives the counters of a request the names that the cluster stores.
func (e *Engine) spell(set *rules.Set, req *limit.Request, m *rules.Matches) {
	spelling := countername.Readable
	if isCredential(req) {
		spelling = countername.Secret
		if set.Names() == rules.BothNames {
			spelling = countername.Linked
		}
		if !e.sawCredential.Load() { // a store would take the cache line from the other CPUs
			e.sawCredential.Store(true)
		}
	} else if m.HasHiddenEntry() && !req.Readable { // the counters must not reveal what the rules hide
		spelling = countername.Secret
	}
	m.Spell(e.cfg.Phase(), req.Key, spelling)
}

// SawCredential reports whether any request has had a credential as its key.
func (e *Engine) SawCredential() bool { return e.sawCredential.Load() }

// shownName returns the name under which lists show a request's client.
func (e *Engine) shownName(req *limit.Request) string {
	if e.cfg.Namer == nil && isCredential(req) && !countername.IsAddress(req.Key) {
		return keyname.Hide(req.Key)
	}
	return e.cfg.Namer.Name(req)
}

// shownCounter returns the name of a counter without marks, and without its key if that is or may be a credential.
// A node that hashes names shows every key as a hash, so it gets legacy names as they are.
func (e *Engine) shownCounter(counter []byte, isSecret bool) []byte {
	switch {
	case countername.SpellingOf(counter) == countername.Readable && e.cfg.HidesKey(counter):
		return countername.Identity(nil, counter)
	case isSecret && e.cfg.Namer == nil:
		counter = countername.Spell(counter, countername.Hidden)
	}
	return countername.Unmarked(counter)
}

// isDeniedWhileConverting peeks at a request's counters while they are copied to their new names, and reports whether
// the verdicts deny it. Such a request must take nothing, because giving it back could undo a part of a copy.
func (e *Engine) isDeniedWhileConverting(ctx context.Context, terms *Terms, calls []owner.Call, verdicts []limit.Verdict) bool {
	if e.cfg.Phase() != countername.Converting || terms.Mode != algorithm.Take || !terms.obeysBlocks() {
		return false
	}
	peeks := slices.Clone(calls)
	for i := range peeks {
		viewOnly(&peeks[i].Charge)
		peeks[i].Mode = algorithm.Peek
	}
	if e.cfg.Counters.DecideAll(ctx, peeks, verdicts) != nil {
		return false
	}
	return slices.ContainsFunc(verdicts, func(v limit.Verdict) bool { return !v.Allowed && !v.Rule.Shadow })
}
