package countername

import "github.com/ringlimit/ringlimit/limit"

// Phase says under which names a cluster counts.
type Phase uint8

const (
	// LegacyOnly is the phase of a cluster that a release up to 0.8.0 has begun, until it converts its counters.
	LegacyOnly Phase = iota
	// Mixed counts under the legacy name and the spelling Hidden, because a member knows no marks.
	Mixed
	// Converting counts under the legacy name and its spelling, while the counters are copied.
	Converting
	// Converted counts under the spelling only.
	Converted
)

// CountsLegacy reports whether checks count under legacy names.
func (p Phase) CountsLegacy() bool { return p != Converted }

// Spells reports whether checks of a rule count under spelled names. Global limits keep their legacy names, because
// regions exchange those names and are upgraded at different times.
func (p Phase) Spells(rule *limit.Rule) bool {
	return p != LegacyOnly && rule.Scope != limit.ScopeGlobal
}

// IsOutdated reports whether a counter of a rule has a name that a converted cluster does not count under.
func IsOutdated(name []byte, rule *limit.Rule) bool { return Converted.Spells(rule) && IsLegacy(name) }
