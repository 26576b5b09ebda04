// Package level is internal machinery that has the table of what each release of ringlimit can do in a cluster.
//
// Every node announces its level by gossip. A level stands for all the capabilities up to its line in the table.
// Code that needs a capability of another node asks for it by name:
//
//	if level.Has(member.Level, level.ResetMarks) { ... }
//
// Never compare a member's level with [Current]. The comparison would change its meaning in the next release.
//
// Gossip has room for only sixteen levels, so a release adds at most one. The first new capability after a release
// takes the next number: add a line to the table, add the coming release to releases, and point Current at the line.
// Further capabilities of that release get their own names, but the same number. If a capability is a new part of the
// rules, record that in package schema too.
//
// A node runs beside the previous release only. So after each release, raise [Minimum] to that release's level,
// and delete the code that asks for a capability which all nodes now have. Delete the capability's name too, unless it
// is still used. Stored data is another matter: the files of every release must still open.
//
// This package carries no promise of compatibility.
package level

// The table of levels. A number never changes its meaning once it has been released. No release announces 2 to 5.
const (
	Original    = 0 // checks, holds, leases and regions
	Refunds     = 1 // refund marks, resets, callers' limits, the lists blocked and exempt, and the packed rule fields
	Accounts    = 6 // accounts, overrides with until, long lists as tables, confirmed rule changes, listings and backups
	RouteCosts  = 6 // the field costs of a rule, and holds that are handed off with their route's cost
	ListReasons = 6 // the field reason of an entry of blocked or exempt

	ResetMarks         = 7 // keeps the time of a reset in the counter's mark
	TemporaryOverrides = 7 // a temporary override inside a permanent one

	ExactWindows  = 8 // keeps a counter's usage when its rule changes between sliding_window_counter and sliding_window_log
	HashedEntries = 8 // applies an entry under the hash of a key to requests that do not mark the key as a secret
	Raises        = 8 // applies the records of raises

	SlidingWindows = 9 // the algorithm sliding_window in rules

	RaisesForEveryone = 10 // applies a raise of a limit in code to all clients

	HiddenKeys      = 11 // counts a key, and applies its entries, under the name that package keyname gives it
	WeeksAndYears   = 11 // the calendar periods week and year
	PreviousPeriods = 11 // keeps the total of a counter's previous calendar period
	Claims          = 11 // keeps the claims of waiters, and wakes them
)

// releases has the first release that announces each level.
var releases = [...]struct {
	level   uint8
	version string
}{
	{Original, "0.1.0"},
	{Refunds, "0.3.0"},
	{Accounts, "0.4.0"},
	{ResetMarks, "0.5.0"},
	{ExactWindows, "0.6.0"},
	{SlidingWindows, "0.7.0"},
	{RaisesForEveryone, "0.8.0"},
	{HiddenKeys, "0.9.0"},
}

const (
	// Current is the level that this version announces.
	Current = HiddenKeys
	// Minimum is the lowest level that this version accepts in its cluster: the level of the previous release.
	Minimum = RaisesForEveryone
	// Highest is the highest level that fits into the four bits which gossip has for it.
	Highest = 15
)

// Has reports whether a node that announces the given level has a capability.
func Has(announced, capability uint8) bool { return announced >= capability }

// HasAll reports whether a node that announces the given level has every capability of this version. Use it only to
// skip a search for the capabilities that a node lacks.
func HasAll(announced uint8) bool { return Has(announced, Current) }

// Release returns the first release that has a capability, such as "0.3.0".
func Release(capability uint8) string {
	for _, r := range releases {
		if Has(r.level, capability) {
			return r.version
		}
	}
	return "a later release"
}

// OutdatedWarning begins a node's warning that it has turned away nodes below [Minimum]. Warnings travel as
// text, so the nodes of other releases recognize this one by these words.
const OutdatedWarning = "this node does not run beside versions before"

// UpgradeAdvice tells an operator what to do about nodes that are below [Minimum].
func UpgradeAdvice() string {
	return "upgrade through " + Release(Minimum) + ", or stop all nodes before you start this version"
}
