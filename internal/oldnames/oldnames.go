// Package oldnames gives the counters that releases up to 0.8.0 have stored their current names. Counters are renamed
// while they are read from a data directory or a backup.
package oldnames

import (
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/owner"
)

// A Renamer renames stored counters. It is safe for concurrent use.
type Renamer struct {
	// Rules returns the rules that say which counters are quotas.
	Rules func() *rules.Set
	// Spelling is for a key that may be a credential, because an old name does not say whether it is.
	Spelling counter.Spelling
	// IsPublic reports whether an operator has marked a key with secret: false.
	IsPublic func(key string) bool
}

// Rename gives a counter its current name. It reports false if the counter has that name already.
func (r *Renamer) Rename(e *owner.Entry) bool {
	set := r.Rules()
	switch {
	case !set.Renames().IsOutdated(e.Name):
		return false
	case e.Name.IsLegacyAlias():
		e.Name = e.Name.ConvertAlias(func(name counter.Name) counter.Name { return r.spell(name, counter.Hidden) })
	default:
		e.Name = r.spell(set.Renames().CurrentName(e.Name, &e.Rule.Spec), r.Spelling)
	}
	e.Line, e.Branching = 0, nil // the counter with the new name may have the same requests in other lines
	return true
}

func (r *Renamer) spell(name counter.Name, spelling counter.Spelling) counter.Name {
	if r.IsPublic(name.Key()) {
		spelling = counter.Readable
	}
	return name.Spell(spelling)
}
