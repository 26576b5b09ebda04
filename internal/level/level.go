// Package level is the table of what each release of ringlimit can do in a cluster.
//
// Every node announces its level by gossip. A level stands for all the capabilities up to its line in the table.
// Code that needs a capability of another node asks for it by name:
//
//	if level.Has(member.Level, level.Refunds) { ... }
//
// Never compare a member's level with [Current]. The comparison would change its meaning in the next release.
//
// To add a capability, add a line to the table, add its release to releases, and point Current at it. If the
// capability is a new part of the rules, record that in rules.go too.
//
// A node runs beside the previous release only. So after each release, raise [Minimum] to that release's level,
// and delete the code that asks for a capability which all nodes now have. Stored data is another matter: the
// files of every release must still open.
package level

// The table of levels. A line never changes once it has been released.
const (
	Original       = 0 // checks, holds, leases and regions
	Refunds        = 1 // refund marks, resets, callers' limits, the lists blocked and exempt, and the packed rule fields
	ListTables     = 2 // long lists as one record, fingerprints of old tombstones, and list entries for one IPv6 address
	TransferFrames = 3 // replication and heartbeats on the data connection of checks
	DiskFlush      = 4 // writes its counters to disk when a leaving node asks
	ParkedCalls    = 4 // tells a call that waits for a hand-over from a call that is counted and waits for the replica
	StoreRules     = 5 // fetches and stores a change of rules when the node that has made it asks
	CallWindows    = 5 // reads the length of the window that a call opens
	Listing        = 6 // gives its counters to a node that lists them
	Accounts       = 6 // accounts, and overrides with until
	Restore        = 6 // merges counters from a backup, and takes over its naming key
	RouteCosts     = 6 // the field costs of a rule, and holds that are handed off with their route's cost
	ListReasons    = 6 // the field reason of an entry of blocked or exempt
	ResetMarks     = 7 // keeps the time of a reset in the counter's mark
)

// releases has the first release that announces each level.
var releases = [...]string{
	Original:       "0.1.0",
	Refunds:        "0.3.0",
	ListTables:     "0.4.0",
	TransferFrames: "0.4.0",
	DiskFlush:      "0.4.0",
	StoreRules:     "0.4.0",
	Listing:        "0.4.0",
	ResetMarks:     "0.5.0",
}

const (
	// Current is the level that this version announces.
	Current = ResetMarks
	// Minimum is the lowest level that this version accepts in its cluster: the level of the previous release.
	Minimum = Refunds
	// Highest is the highest level that fits into the four bits which gossip has for it.
	Highest = 15
)

// Has reports whether a node that announces the given level has a capability.
func Has(announced, capability uint8) bool { return announced >= capability }

// Release returns the first release that has a capability, such as "0.3.0".
func Release(capability uint8) string {
	if int(capability) >= len(releases) {
		return "a later release"
	}
	return releases[capability]
}

// OutdatedWarning begins a node's warning that it has turned away nodes below [Minimum]. Warnings travel as
// text, so the nodes of other releases recognize this one by these words.
const OutdatedWarning = "this node does not run beside versions before"

// UpgradeAdvice tells an operator what to do about nodes that are below [Minimum].
func UpgradeAdvice() string {
	return "upgrade through " + Release(Minimum) + ", or stop all nodes before you start this version"
}
