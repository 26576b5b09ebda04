package limit

import "time"

// Usage is what a client has used of its limits, on all routes.
type Usage struct {
	// Limits has one entry for each rule that limits the client. It has no shadow rules.
	Limits []LimitUsage
	// Exempt reports whether the list exempt covers the client on all routes. Limits is then empty, unless the
	// request has both Limit and Literal.
	Exempt bool
	// Blocked reports whether the list blocked denies the request, whatever Limits says.
	Blocked bool
	// BlockedUntil is when that block ends. It is zero if the block has no end.
	BlockedUntil time.Time
	// Key is the key under which the client is counted, such as ip:192.0.2.1. It is empty if that is the
	// key of the request.
	Key string
	// OtherTiers has the limits of every other tier in which the client has usage, if the request has no tier.
	OtherTiers []LimitUsage
	// Incomplete reports that an owner did not answer, so usage in another tier or under another name
	// may be missing.
	Incomplete bool
	// PlanUnknown reports that neither the request nor the rules give the client a tier, and that it has usage on a
	// counter that several tiers share. Limits is then only what a request without a tier gets. See OtherTiers.
	PlanUnknown bool
}

// LimitUsage is what a client has used of one limit.
type LimitUsage struct {
	// Rule is the name of the rule.
	Rule string
	// Limit is the number of units that an unused counter has. For a bucket, that is its size.
	Limit int64
	// Used is the number of units that are not available, including held and leased units. It is at
	// most Limit.
	Used int64
	// Remaining is the number of units that the client can take now.
	Remaining int64
	// InUse is the part of Used that running requests hold.
	InUse int64
	// ResetAt is when all charges so far will have expired. Held units return when their requests end.
	// For a fixed window that follows the clock or the calendar, it is the window's end even without charges.
	ResetAt time.Time
	// BlockedUntil is when the block of the rule's block_for ends, or zero if there is no block. During
	// a block, Remaining is 0.
	BlockedUntil time.Time
	// Shared reports whether the rule counts all clients together.
	Shared bool
	// Regional reports whether the limit is divided among regions. Used and Remaining then cover only
	// RegionShare, which is this region's part of Limit.
	Regional    bool
	RegionShare int64
	// Tier is empty for the limits that a check of the same request would get. Otherwise the limit applies
	// only to requests that name this tier.
	Tier string
	// Over is the number of units that are used beyond Limit, for example because a request cost more than was left,
	// or because the limit was lowered. It is 0 for a global limit.
	Over int64
	// By tells apart the counters of one rule, such as `ip "192.0.2.1"`. It is set only in a report for an operator,
	// which searches for all counters of the client.
	By string
}
