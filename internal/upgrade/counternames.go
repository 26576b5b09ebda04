package upgrade

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
	"github.com/ringlimit/ringlimit/limit"
)

// A Renamer gives the counters that releases up to 0.8.0 have stored their current names. It is safe for concurrent use.
type Renamer struct {
	// Renames returns the part of the current rules that says which counters are quotas.
	Renames func() renames.Renames
	// Spelling is for a key that may be a credential, because an old name does not say whether it is.
	Spelling counter.Spelling
	// IsPublic reports whether an operator has marked a key with secret: false.
	IsPublic func(key string) bool
}

// Rename returns the current name of a counter that was counted under the given rule. It reports false if the counter
// has that name already.
func (r *Renamer) Rename(name counter.Name, rule *algorithm.Rule) (counter.Name, bool) {
	known := r.Renames()
	switch {
	case !known.IsOutdated(name):
		return name, false
	case name.IsLegacyAlias():
		return name.ConvertAlias(func(of counter.Name) counter.Name { return r.spell(of, counter.Hidden) }), true
	}
	return r.spell(CurrentName(known, name, &rule.Spec), r.Spelling), true
}

// CurrentName returns the name that the rules make for a counter that may have a legacy name, and that was counted
// under the given limit. It leaves the key as it is.
func CurrentName(known renames.Renames, name counter.Name, spec *limit.Spec) counter.Name {
	shared := known.SharedQuotaName(name)
	if shared != nil {
		return shared
	}
	return name.WithPeriod(spec)
}

func (r *Renamer) spell(name counter.Name, spelling counter.Spelling) counter.Name {
	if r.IsPublic(name.Key()) {
		spelling = counter.Readable
	}
	return name.Spell(spelling)
}
