package countername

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
