package status

import "time"

// EnvoyTier is the Tier of a [Counter] of Envoy's descriptors.
const EnvoyTier = "(envoy)"

// Counter is one counter in a listing of everybody's usage. Its figures mean the same as in limit.LimitUsage, except
// that Used includes Over, so it can exceed Limit.
type Counter struct {
	// Tier is the tier of the rule. It is empty for a client's own rule.
	Tier string `json:"tier"`
	Rule string `json:"rule"`
	// Client is the client's key or its hash. It is empty if the counter does not belong to one client.
	Client string `json:"client,omitempty"`
	// Account is empty unless the rule counts by account.
	Account string `json:"account,omitempty"`
	// By has the other values that the rule counts by, under names such as "ip" and "attribute org".
	By map[string]string `json:"by,omitempty"`

	Used        int64     `json:"used"`
	Limit       int64     `json:"limit"`
	Remaining   int64     `json:"remaining"`
	InUse       int64     `json:"in_use,omitzero"`
	RegionShare *int64    `json:"region_share,omitempty"`
	ResetAt     time.Time `json:"reset_at"`

	// State is LimitOpen, LimitUsedUp, LimitInUse, LimitBlocked or LimitInactive. A client is blocked by the rule's
	// block_for or by the blocked list. BlockedUntil is zero if the block has no end.
	State        string    `json:"state"`
	BlockedUntil time.Time `json:"blocked_until,omitzero"`
	Shadow       bool      `json:"shadow,omitzero"`
	// PlanUnknown reports that several tiers share the counter, and that the rules give the customer none of them. Tier
	// and Limit are then only the most likely ones.
	PlanUnknown bool `json:"plan_unknown,omitzero"`
}

// Share returns the used part of the limit, from 0 to 1. For a global limit, it covers only this region.
func (c *Counter) Share() float64 {
	capacity := c.Limit
	if c.RegionShare != nil {
		capacity = *c.RegionShare
	}
	if capacity == 0 {
		return 1
	}
	return min(1, float64(c.Used)/float64(capacity))
}

// CounterFilter selects counters. The zero value selects all.
type CounterFilter struct {
	Tier string
	Rule string
	// Above is the least share of the limit that must be used, from 0 to 1.
	Above float64
	// Blocked selects the counters whose clients are denied now, because they are blocked or have nothing left.
	Blocked bool
	// Partial lists the counters that can be read, even if others may be missing. Such a listing goes on to its end, and
	// only then returns an *[IncompleteError].
	Partial bool

	// Previous asks for each [Total] instead of each Counter. Above and Blocked then do not apply.
	Previous bool
	// Key and Account select the totals of one customer.
	Key, Account string
}

// MatchesRule reports whether the filter can select counters of a rule.
func (f *CounterFilter) MatchesRule(tier, rule string) bool {
	return (f.Tier == "" || f.Tier == tier) && (f.Rule == "" || f.Rule == rule)
}

// Matches reports whether the filter selects a counter.
func (f *CounterFilter) Matches(c *Counter) bool {
	const roundingError = 1e-15 // 0.7 percent is not exactly 7 of 1000
	denied := c.State != LimitOpen && c.State != LimitInactive && !c.Shadow
	return f.MatchesRule(c.Tier, c.Rule) && c.Share() >= f.Above-roundingError && (denied || !f.Blocked)
}
