// Package transfer is internal machinery that decides which node holds a partition, and moves its counters.
//
// A [Core] is a state machine without goroutines, clock, network or chance: a
// shell feeds it events (what gossip shows, messages, ticks, refused connections)
// and carries out its actions. A run can therefore be replayed step by step;
// package chaos/sim does. Only [Core.Charge], [Core.ChargeAsync], [Core.Guarded], [Core.Blocked] and [Core.Merging]
// are for many goroutines: they touch nothing but one partition's ledger, which has a lock. DESIGN.md in the
// folder above says why it is as it is.
//
//	core       events in, actions out
//	actions    how the shell gets them
//	message    what nodes say to each other
//	outgoing   messages of one event, collected for each node
//	transit    how long a message with counters was held up
//	store      what a core needs of the table of counters
//	status     what can be seen of a core
//
//	record     what is said of a member, and which of two records is the newer
//	view       the members as this node sees them, and the ring of them
//	members    who lives: what gossip, connections and others say, made one
//	self       what this node says of itself, and when it may serve
//	forget     when the dead are forgotten
//	fence      a node that stood still or lost the others stops deciding
//	witness    whose answers keep the fence open
//	split      no takeovers while two members or zones are silent
//	repair     a loss that all members have repaired stops counting
//	revoke     when such a loss counts again
//	backup     a second copy of the counters whose takeover has to wait
//	relay      probes, and messages that travel around broken links
//
//	partition  the phases of a partition
//	acquire    a new owner asks everybody and collects what they have
//	           (acquirereply takes the answers, and roundend ends the attempt)
//	merging    checks wait while the counters of a second holder are on their way
//	release    the holder gives its counters away, once
//	bulk       large copies that can wait are spaced out
//	former     the earlier rings whose owners may still decide
//	offer      a holder that is not the owner offers the partition to it
//	route      what to do with a check
//	notmine    the refusal of a check that another node should decide
//
//	backlog    the charges that a standby lacks, and the replies that wait for it
//	ledger     a backlog with its lock, where deciding goroutines enter charges
//	async      charges that nobody waits for
//	pending    the partitions whose ledgers have something to send
//	placement  which node gets a partition's replica, and which node substitutes for it
//	youth      a new owner prefers older nodes for its replicas
//	replicate  the holder's side: batches and their confirmations
//	stall      nodes that do not confirm batches
//	refusal    nodes that refuse batches
//	snapshot   the counters that a standby lacks, a few partitions at a time
//	standby    the standby's side: the replicas that this node keeps
//	disk       replicas that it has read from its disk
//
// This package carries no promise of compatibility.
package transfer
