package engine

import (
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

// isCredential reports whether the request's key must not be stored or shown.
func isCredential(req *limit.Request) bool { return req.Secret && !req.Readable }

// spell gives the counters of a request the names that the cluster stores.
func (e *Engine) spell(set *rules.Set, req *limit.Request, m *match.Matches) {
	spelling := counter.Readable
	if isCredential(req) {
		spelling = counter.Secret
		if set.Names() == rules.BothNames {
			spelling = counter.Linked
		}
		if !e.sawCredential.Load() { // a store would take the cache line from the other CPUs
			e.sawCredential.Store(true)
		}
	} else if m.Customer.HasHiddenEntry && req.Limit == nil && !req.Readable { // the counters must not reveal what the rules hide
		spelling = counter.Secret
	}
	m.Spell(req.Key, spelling)
}

// SawCredential reports whether any request has had a credential as its key.
func (e *Engine) SawCredential() bool { return e.sawCredential.Load() }

// shownName returns the name under which lists show a request's client.
func (e *Engine) shownName(req *limit.Request) string {
	if e.cfg.Namer == nil && isCredential(req) && !counter.IsAddress(req.Key) {
		return keyname.Hide(req.Key)
	}
	return e.cfg.Namer.Name(req)
}

// shownCounter returns the name of a counter without marks, and without its key if that is or may be a credential.
// A node that hashes names shows every key as a hash, so it gets legacy names as they are.
func (e *Engine) shownCounter(name counter.Name, isSecret bool) []byte {
	switch {
	case name.Spelling() == counter.Readable && e.cfg.HidesKey(name):
		return name.Identity(nil)
	case isSecret && e.cfg.Namer == nil:
		name = name.Spell(counter.Hidden)
	}
	return name.Unmarked()
}
