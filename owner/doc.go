// Package owner is internal machinery that keeps the counters that this node decides for.
//
// A [Table] is cut into partitions. Each has a lock, a phase and its counters,
// and knows nothing of the others, so that two checks meet only when their
// counters share a partition. To this package a partition is a number; which
// node should hold it is the ring's affair.
//
//	partition  the lock and the phase, and which segment a counter belongs to
//	segment    up to about 4,000 counters and their names, built anew as a whole
//	layout     when segments are built, split and merged
//	slots      where a counter's state lies: a sorted array with gaps, no pointers
//	names      what the counters are called: bytes in a row, off the hot path
//	prefixes   the beginnings that many names share, stored once
//	logs       the stamps of sliding_window_log, in blocks
//	registry   the rules that counters are counted under, each by a small number
//	memory     the bound on all of that but rules and prefixes, and the room kept for a failure
//	lease      what is lent of a counter, to nodes and to other regions
//	marks      what was refunded, and origin which copies it may be taken out of
//	holds      what requests hold of a counter while they run
//	requesters how that is kept in step with the nodes that run them
//	global     what other regions lend to this one
//	debt       what this region uses beyond its part, and payments what it has paid
//
// Nothing in these holds a pointer for each counter, so ten million counters
// give the garbage collector nothing to do. And nothing is done to more than a
// segment under one hold of a lock, so that neither growth nor expiry is felt,
// however large a partition is. A counter that equals a fresh one is dropped by
// the sweep; no other counter ever is.
//
// A frame of calls is decided in these steps:
//
//  1. decide.go prefetches what the next calls need, and locks a partition for
//     several of them, or all partitions of a group.
//  2. It finds the counter (partition.go, slots.go) and its rule (registry.go).
//  3. state.go unpacks its state, the rule's algorithm decides, and state.go packs it.
//  4. A first charge makes the counter (room.go).
//
// A partition changes hands by plain steps, each under its lock: SetPhase and Export on
// one node, Import on the other. Which node takes them, and when, is not decided here.
//
// This package carries no promise of compatibility.
package owner
