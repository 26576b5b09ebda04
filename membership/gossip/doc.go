// Package gossip is internal machinery that finds the members of the cluster, and notices when they come, change and
// go. It reports who is there, not who owns what.
//
// Only this package uses memberlist. It adds what memberlist lacks: nodes may restart quickly or
// return at another address; partitions may last longer than memberlist remembers its members; nodes
// cannot join themselves; clusters with different names, secrets or ring placements never mix, and say
// why.
//
// How this node hears of another one:
//
//	1  create.go    starts memberlist with our timing (tuning.go), on sockets or a test's network
//	2  join.go      dials the addresses where members may be, again and again (search.go keeps
//	                what came of it)
//	3  gate.go      there: lets the streams of its own cluster through to memberlist
//	4  delegate.go  takes what memberlist hears, and refuses other placements
//	5  roster.go    has the members, one entry for each run of a node
//	6  views.go     publishes a view after each burst of changes
//
// What this node says of itself goes the other way: Announce and Update change the roster's own entry,
// and memberlist spreads it, packed by meta.go. While there is nothing to spread, sleep.go stops the rounds of gossip.
//
// Two nodes that do not fit together both log why, once (refusals.go). reason.go puts the errors of
// memberlist into plain words, and logger.go its log.
//
// This package carries no promise of compatibility.
package gossip
