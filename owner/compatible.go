package owner

// Compatible returns the counter under [limit.Rule.Compatible], with the usage that it has at now.
// Version 0.2.0 drops a counter whose rule it cannot read.
//
// Deprecated: Nodes no longer write counters for version 0.2.0.
func (e *Entry) Compatible(now int64) Entry {
	rule := e.Rule.Compatible()
	if rule == e.Rule {
		return *e
	}
	state := rule.Carry(e.Rule, e.Rule.Receive(e.State, now), now)
	return Entry{ID: e.ID, Name: e.Name, Rule: rule, State: rule.Ship(state, now), Held: e.Held}
}
