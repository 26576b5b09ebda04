// Package level is internal machinery that has the table of what each release of ringlimit can do in a cluster.
//
// Every node announces its level by gossip. A level stands for all the capabilities up to its line in the table.
// Code that needs a capability of another node asks for it by name:
//
//	if level.Has(member.Level, level.RenamesOnLoad) { ... }
//
// Never compare a member's level with [Current]. The comparison would change its meaning in the next release.
//
// Gossip has room for only sixteen levels, so a release adds at most one. The first new capability after a release
// takes the next number: add a line to the table, and point Current at it. Further capabilities of that release get their
// own names, but the same number. A new field of the rules needs no name here; package schema lists it with the number.
//
// A node runs beside the previous release only. So after each release, raise [Minimum] to that release's level,
// and delete the names up to that level, with the code that asks for them. Stored data is another matter: the files of
// every release must still open.
//
// This package carries no promise of compatibility.
package level

// The capabilities that the previous release lacks. A number never changes its meaning once it has been released.
const (
	RenamesOnLoad = 12 // renames the counters of 0.8.0 when it reads them, and never counts under their names
)

const (
	// Current is the level that this version announces.
	Current = RenamesOnLoad
	// Minimum is the lowest level that this version accepts in its cluster: the level of [PreviousRelease].
	Minimum = 11
	// Highest is the highest level that fits into the four bits which gossip has for it.
	Highest = 15
)

// PreviousRelease is the oldest release that this version runs beside.
const PreviousRelease = "0.9.0"

// Has reports whether a node that announces the given level has a capability.
func Has(announced, capability uint8) bool { return announced >= capability }

// OutdatedWarning begins a node's warning that it has turned away nodes below [Minimum]. Warnings travel as
// text, so the nodes of other releases recognize this one by these words.
const OutdatedWarning = "this node does not run beside versions before"

// UpgradeAdvice tells an operator what to do about nodes that are below [Minimum].
const UpgradeAdvice = "upgrade through " + PreviousRelease + ", or stop all nodes before you start this version"
