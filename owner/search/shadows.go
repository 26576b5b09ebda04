package search

// A LimitUse says when a node last checked a limit in code, and whether as a dry run. Counters do not know that,
// because a dry run shares its counters with the enforced limit.
type LimitUse struct {
	Name   string
	Shadow bool
	At     int64 // Unix nanoseconds, to within a second
}

// LatestUses has the latest use of each limit in code, by name. The zero value is ready to use.
type LatestUses map[string]LimitUse

// Add keeps the uses that are later than those it has. Of two uses at the same time, the enforced one counts.
func (latest *LatestUses) Add(uses ...LimitUse) {
	if *latest == nil {
		*latest = LatestUses{}
	}
	for _, use := range uses {
		known, ok := (*latest)[use.Name]
		if !ok || use.At > known.At || use.At == known.At && !use.Shadow {
			(*latest)[use.Name] = use
		}
	}
}

// IsShadow reports whether the limit with this name was last checked as a dry run.
func (latest LatestUses) IsShadow(name string) bool { return latest[name].Shadow }
