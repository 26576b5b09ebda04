// Package driver is internal machinery that runs a transfer.Core in a node: it is the lock around it, its timer, and
// the checks that wait for it.
//
// Events come in from gossip, the peer port and a timer, one at a time. What the core wants
// done is done under the same lock, so that it happens in order; nothing of it blocks. Only messages and
// confirmed answers leave after the lock is released.
//
//	driver   events in, actions out
//	shell    carries out the actions
//	outbox   the messages that wait for the end of an event
//	run      the timer
//	decide   checks: decided, or parked until their partition is held
//	durable  the answer to an admission goes when the charge has a replica, and is on disk if its
//	         rule wants that
//	late     answers that go later
//	park     the calls that wait
//	enter    when a node may serve, and when it may go
//	rings    rings that were made
//	stuck    the warning that partitions do not come
//	stats    what can be seen of a driver
//	store    the table, and what is measured about it
//
// This package carries no promise of compatibility.
package driver
