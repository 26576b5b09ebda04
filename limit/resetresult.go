package limit

// ResetResult is the result of resetting a client.
type ResetResult struct {
	// Rules names the rules whose counters were reset. It is empty if no rule counts the client.
	Rules []string
	// UnreachedNodes names the members that did not confirm the reset. They may repeat an earlier
	// denial for up to five seconds.
	UnreachedNodes []string
	// UnreachedRegions names the other regions that did not confirm the reset of a global limit. What
	// the client has used there may still count. Repeat the reset, or send it to those regions.
	UnreachedRegions []string
	// Cleared lists the limits that had usage or a block. If it is empty, the reset changed nothing in this
	// region.
	Cleared []ClearedLimit
	// Global reports whether the reset included a limit that is divided among regions.
	Global bool
	// Blocked reports whether the blocked list still denies the client.
	Blocked bool
}

// ClearedLimit is a limit whose usage a reset has removed.
type ClearedLimit struct {
	// Rule is the name of the rule.
	Rule string
	// Tier is set as in [LimitUsage].
	Tier string
}
