// Package disk is internal machinery that keeps a node's counters where they outlive it: in a log of its own, to
// which what has changed is appended every three seconds.
//
// Counters are read from disk only when a node starts, and two states of one counter merge
// in any order. So the log needs no index, no order and no transactions.
//
//	disk       when to write and what, from the start of a node to its end
//	checkpoint what one checkpoint writes, and when old files go
//	flush      writes at once, for a node that leaves
//	handoff    writes the counters that the node has given away
//	file       the files of a folder, one after the other, and what becomes of them after an error
//	format     what a file looks like
//	load       reads all files, on all processors
//	fallback   keeps the counters of on_failure: local across a graceful restart
//	lock       keeps a second process out of the folder
//
// A counter that is not written any more may still be in an old file. So each checkpoint also writes
// all counters of some partitions, until it has been through all of them: a pass. Then the next
// file begins, and those from before the pass are deleted.
//
// The disk serves the node and never the other way round: whatever happens to it, checks are
// answered. What could not be written stays marked as changed in the table, and is tried again.
//
// This package carries no promise of compatibility.
package disk
