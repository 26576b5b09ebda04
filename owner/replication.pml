/*
 * A Spin model of how one counter with "durability: sync" is replicated and moves between nodes. DESIGN.md describes
 * the protocol. Names in parentheses are the corresponding functions in owner/transfer.
 *
 * ".ci/spin" checks the promises at the end of this file in every reachable state. It also plants each of the
 * faults below, and expects a broken promise. To see how a fault does harm, copy this file to an empty directory and run:
 *
 *	spin -DFAULT=obey_late_drop -DREPLACEMENTS=2 -search replication.pml
 *	spin -DFAULT=obey_late_drop -DREPLACEMENTS=2 -t -T -B replication.pml
 *
 * Batches, receipts, released counters, Ack and Drop can be delayed for any time. A message that is lost and
 * repeated is the same as a delayed message. The ring may choose any owner and any replica node in another zone, so
 * joins and leaves are just changes of the owner or the replica node.
 *
 * The model makes these assumptions. The simulation in chaos/sim does without them.
 *
 *   - All nodes agree on the owner, and it changes during an acquisition only if it fails. So there is no Nack.
 *   - The network does not split, and another zone always has a node. No stall lasts so long that a holder gives up waiting.
 *   - A frozen holder's fence closes before another node takes over, and its waiting checks time out.
 *   - One batch is in transit at a time. It arrives before it is confirmed or its stream ends, or never.
 *   - There are no disks, leases, holds or partial refunds, and nothing expires.
 */

/* How often each event may happen in a run. Every event can happen at any step. */
#ifndef CHARGES
#define CHARGES 1
#endif
#ifndef MOVES
#define MOVES 0 /* another node becomes the owner */
#endif
#ifndef REPLACEMENTS
#define REPLACEMENTS 0 /* the holder replaces a replica node that is alive */
#endif
#ifndef STALLS
#define STALLS 0 /* the replica node pauses, and substitutes take its batches */
#endif
#ifndef CRASHES
#define CRASHES 0 /* a node or a whole zone crashes; at most 1 */
#endif
#ifndef FREEZES
#define FREEZES 0 /* the holder freezes, and its successor may reset the counter; at most 1, and not with a crash */
#endif

/* Setting these to false makes a search much cheaper. */
#ifndef ALL_PLACEMENTS
#define ALL_PLACEMENTS true /* false: start only from the first placement in init */
#endif
#ifndef DROPS
#define DROPS true /* false: nodes keep their old replicas */
#endif

/* Each planted fault breaks one rule of the protocol. */
mtype:Fault = {
	no_fault,
	reply_before_snapshot, reply_at_replacement, reply_at_stall, reply_at_ack_in_zone, reply_at_late_batch,
	replica_in_own_zone, substitute_in_own_zone, no_catch_up,
	delete_at_ack, drop_before_snapshot, drop_before_receipt, obey_late_drop,
	ask_only_once, no_fence, trust_frozen_copy
}
#ifndef FAULT
#define FAULT no_fault
#endif
#define planted(fault) (FAULT == fault)

/* Nodes 0 and 1 share a zone. Nodes 2 and 3 are alone in their zones, like nodes that have no zone. */
#define NODES 4
#define NOBODY NODES
#define zone(n) ((n) == 0 -> 1 : (n))
#define apart(a, b) (zone(a) != zone(b))

/* A set of nodes has one bit for each node. */
#define only(n) (1 << (n))
#define has(set, n) (((set) & only(n)) != 0)
#define those(test) (test(0) | test(1) << 1 | test(2) << 2 | test(3) << 3)

/* A copy of the counter is its usage, plus MARK if it records the reset. So a later state is a larger number. */
#define MARK 100
#define usage(copy) ((copy) % MARK)
#define marked(copy) ((copy) >= MARK)
#define max(a, b) ((a) > (b) -> (a) : (b))

mtype:Health = { up, frozen, crashed }
mtype:Phase = { none, replica, acquiring, holding, released }
mtype:Snapshot = { needed, delivered, complete }

typedef Node {
	mtype:Health health = up;
	mtype:Phase phase = none;
	byte copy;
	bool firsthand; /* no mark lowers the copy */

	/* In the phase released: */
	byte released_to = NOBODY;
	bool doubt; /* another node may have decided since */
	bool ack_in_transit;

	/* The stream to the replica node: */
	byte standby = NOBODY;
	bool stalled;
	mtype:Snapshot snapshot = needed;
	byte waiting;    /* the state after the latest charge whose reply waits, or 0 */
	byte batch;      /* the state in the unconfirmed batch, or 0 */
	byte recipients; /* the nodes that the batch was sent to */
	byte receipts;   /* the recipients whose receipts are in transit */
}

Node node[NODES];
byte owner;
byte unasked; /* the nodes from which the acquiring owner still needs an answer */

/* One Drop is in transit at a time. */
byte drop_to = NOBODY;
byte drop_from = NOBODY;
bool overtaken; /* the node has added to its replica since its Offer */

/* What clients have done and seen. The protocol reads none of this. */
byte confirmed; /* the state after the latest charge or reset that got its reply */
bool was_reset;
byte charges_since_reset;
byte charges, moves, replacements, stalls, crashes, freezes;

#define is_up(n) (node[n].health == up)
#define is(n, p) (is_up(n) && node[n].phase == p)
#define decides(n) is(n, holding)
#define has_decided(n) (is(n, holding) || is(n, released))
#define unclaimed(n) (node[n].released_to == NOBODY || !is_up(node[n].released_to))
#define streams(n) (is_up(n) && node[n].standby != NOBODY)

/* A node that has decided with its own copy refuses batches. */
#define takes_batches(n) (is_up(n) && !has_decided(n))
#define standby_available(n) (!node[n].stalled && takes_batches(node[n].standby))

/*
 * Merging
 */

/* The stricter copy wins, after a mark has emptied the copy that lacks it. */
#define lowered(copy, firsthand, other) (marked(other) && !marked(copy) && !(firsthand) -> 0 : usage(copy))

hidden byte our_usage, their_usage;

inline merge(n, theirs, theirs_firsthand) {
	our_usage = lowered(node[n].copy, node[n].firsthand, theirs);
	their_usage = lowered(theirs, theirs_firsthand, node[n].copy);
	node[n].copy = max(our_usage, their_usage) + (marked(node[n].copy) || marked(theirs) -> MARK : 0);
	node[n].firsthand = node[n].firsthand || theirs_firsthand
}

/*
 * Replication
 */

inline reply_if(condition, n) {
	if
	:: (condition) && node[n].waiting != 0 ->
		printf("node %d sends its waiting replies\n", n);
		confirmed = max(confirmed, node[n].waiting);
		node[n].waiting = 0
	:: else
	fi
}

inline forget_batch(n) {
	node[n].batch = 0;
	node[n].recipients = 0;
	node[n].receipts = 0
}

/* Receipts of the old stream no longer count. The replies keep waiting, so their charges are sent again. (endStream) */
inline end_stream(n) {
	forget_batch(n);
	node[n].standby = NOBODY;
	node[n].stalled = false;
	node[n].snapshot = needed
}

/* An old holder stops replicating, because its last charges are safe. (retire) */
inline retire(n) {
	reply_if(true, n);
	end_stream(n)
}

/* A node adds a batch or a snapshot to its replica. Its own replies keep waiting, as the sender may be an earlier holder. (keep) */
inline keep(n, state) {
	if
	:: node[n].phase == none -> node[n].phase = replica
	:: node[n].phase == replica && (node[n].waiting == 0 || planted(reply_at_late_batch)) -> retire(n)
	:: else
	fi;
	merge(n, state, false);
	overtaken = overtaken || drop_to == n
}

/* Replies wait from the first batch, even if the replica is incomplete. (Charge) */
inline await_replica(n) {
	node[n].waiting = node[n].copy;
	reply_if(planted(reply_before_snapshot) && node[n].snapshot != complete, n)
}

#define needs_standby(n) (node[n].standby == NOBODY || !is_up(node[n].standby))
#define may_be_standby(n, peer) (is_up(peer) && peer != node[n].standby && (apart(n, peer) || planted(replica_in_own_zone)))
#define may_substitute(n, peer) (!standby_available(n) && is_up(peer) && (apart(n, peer) || planted(substitute_in_own_zone)))

/* What one node sends to one peer, and the peer's receipts. */
proctype Replication(byte me, peer) {
end:	do
	:: d_step { /* (appoint) */
		decides(me) && may_be_standby(me, peer) && (needs_standby(me) || replacements < REPLACEMENTS) ->
		printf("node %d chooses node %d as its replica node\n", me, peer);
		replacements = replacements + !needs_standby(me);
		reply_if(planted(reply_at_replacement), me);
		end_stream(me);
		node[me].standby = peer
	}
	:: d_step { /* An unconfirmed batch can go to several nodes, and the first receipt counts. (pump, divert) */
		streams(me) && node[me].waiting != 0 && !has(node[me].recipients, peer) &&
		(peer == node[me].standby || may_substitute(me, peer)) ->
		printf("node %d sends a batch to node %d\n", me, peer);
		node[me].batch = (node[me].batch == 0 -> node[me].waiting : node[me].batch);
		node[me].recipients = node[me].recipients | only(peer)
	}
	:: d_step { /* The sender may be frozen by now. (handleReplicate) */
		has(node[me].recipients, peer) && !has(node[me].receipts, peer) && takes_batches(peer) ->
		printf("node %d gets the batch from node %d\n", peer, me);
		keep(peer, node[me].batch);
		node[me].receipts = node[me].receipts | only(peer)
	}
	:: d_step { /* (takeReceipt) */
		is_up(me) && has(node[me].receipts, peer) ->
		printf("node %d gets the receipt from node %d\n", me, peer);
		if
		:: node[me].waiting > node[me].batch ->
			printf("node %d replies to the charges in the batch\n", me);
			confirmed = max(confirmed, node[me].batch)
		:: else -> reply_if(true, me)
		fi;
		if /* The replica node has to catch up on what a substitute confirms. (addMissed) */
		:: peer != node[me].standby && !planted(no_catch_up) -> node[me].snapshot = needed
		:: else
		fi;
		forget_batch(me)
	}
	:: d_step { /* With one counter, a full copy and a catch-up are the same. (sendSnapshot) */
		is_up(me) && node[me].standby == peer && node[me].snapshot == needed && standby_available(me) ->
		printf("node %d gets a snapshot from node %d\n", peer, me);
		keep(peer, node[me].copy);
		node[me].snapshot = delivered
	}
	:: d_step { /* (snapshotAcked) */
		is_up(me) && node[me].standby == peer && node[me].snapshot == delivered ->
		printf("node %d learns that the replica is complete\n", me);
		node[me].snapshot = complete
	}
	od
}

/*
 * Handoffs and takeovers
 */

inline end_release(n) {
	node[n].released_to = NOBODY;
	node[n].doubt = false;
	node[n].ack_in_transit = false
}

/* The owner pulls a holder last. An owner that holds already pulls from a node that returns from a freeze. */
#define replicas_pulled ((unasked & ~those(has_decided)) == 0)
#define owner_pulls(n) (n != owner && (decides(owner) || has(unasked, n) && replicas_pulled))

/* How a node acquires the counter, and how it answers another owner. */
proctype Handoff(byte me) {
end:	do
	:: d_step { /* (acquire) */
		me == owner && (is(me, none) || is(me, replica) || is(me, released) && unclaimed(me)) ->
		printf("node %d begins to acquire\n", me);
		node[me].phase = acquiring;
		node[me].firsthand = node[me].firsthand && planted(trust_frozen_copy);
		end_release(me);
		unasked = those(is_up) & ~only(me)
	}
	:: d_step { /* (answer) */
		has(unasked, me) && takes_batches(me) ->
		printf("node %d tells the owner that it has %d\n", me, node[me].copy);
		merge(owner, node[me].copy, false);
		unasked = unasked & ~only(me)
	}
	:: d_step { /* A failed node may have confirmed charges after the others answered, so they are asked again. (skip) */
		has(unasked, me) && !is_up(me) ->
		printf("the owner skips node %d\n", me);
		if
		:: !planted(ask_only_once) -> unasked = unasked | those(takes_batches) & ~only(owner)
		:: else
		fi;
		unasked = unasked & ~only(me)
	}
	:: d_step { /* The holder stops deciding before it sends the counter. (give) */
		has_decided(me) && unclaimed(me) && owner_pulls(me) ->
		printf("node %d releases the counter to node %d\n", me, owner);
		node[me].phase = released;
		node[me].doubt = node[me].doubt || node[me].released_to != NOBODY;
		node[me].released_to = owner;
		node[me].ack_in_transit = false
	}
	:: d_step { /* A copy in doubt is not firsthand, so a reset that it has missed empties it. (takeChunk) */
		is(me, released) && node[me].released_to == owner && !node[me].ack_in_transit && owner_pulls(me) ->
		printf("the owner gets %d from node %d\n", node[me].copy, me);
		merge(owner, node[me].copy, (!node[me].doubt || planted(trust_frozen_copy)));
		node[owner].snapshot = needed;
		node[me].ack_in_transit = true;
		unasked = unasked & ~only(me)
	}
	:: d_step { /* (complete) */
		is(me, acquiring) && unasked == 0 ->
		printf("node %d holds the counter at %d\n", me, node[me].copy);
		node[me].phase = holding;
		node[me].firsthand = true;
		end_stream(me)
	}
	:: d_step { /* The old holder keeps its copy. If both holders share a zone, its replies keep waiting. (handleAck) */
		is(me, released) && node[me].ack_in_transit && node[node[me].released_to].phase != acquiring ->
		printf("node %d gets the Ack\n", me);
		if
		:: apart(me, node[me].released_to) || planted(reply_at_ack_in_zone) -> retire(me)
		:: else
		fi;
		end_release(me);
		node[me].phase = replica;
		node[me].firsthand = false;
		node[me].copy = (planted(delete_at_ack) -> 0 : node[me].copy);
		overtaken = overtaken || drop_to == me
	}
	od
}

/*
 * Dropping copies that are no longer needed
 */

/* (replicaSuffices) */
#define substitute_may_confirm(n) ((node[n].recipients & ~only(node[n].standby)) != 0)
#define replica_suffices(n) (streams(n) && !node[n].stalled && \
	(node[n].snapshot == complete || planted(drop_before_snapshot)) && \
	(!substitute_may_confirm(n) || planted(drop_before_receipt)))

proctype Cleanup(byte me) {
end:	do
	:: d_step { /* The Offer takes no time here, since a delay could only make the node ignore the Drop. (dropElsewhere) */
		DROPS && drop_to == NOBODY && is(me, replica) && decides(owner) && me != node[owner].standby && replica_suffices(owner) ->
		printf("node %d offers its replica, and node %d sends Drop\n", me, owner);
		drop_from = owner;
		drop_to = me
	}
	:: d_step { /* If a batch has overtaken the Drop, the holder relies on this copy again. (handleDrop) */
		drop_to == me ->
		if
		:: is(me, replica) && drop_from == owner && (!overtaken || planted(obey_late_drop)) ->
			printf("node %d drops its replica\n", me);
			retire(me);
			node[me].phase = none;
			node[me].copy = 0
		:: else
		fi;
		drop_from = NOBODY;
		drop_to = NOBODY;
		overtaken = false
	}
	od
}

/*
 * Clients and failures
 */

#define is_frozen(n) (node[n].health == frozen)

inline crash(n) {
	printf("node %d crashes\n", n);
	node[n].health = crashed;
	node[n].phase = none;
	node[n].copy = 0;
	node[n].firsthand = false;
	node[n].waiting = 0;
	end_release(n);
	end_stream(n);
	unasked = (n == owner -> 0 : unasked)
}

proctype Events(byte me) {
end:	do
	:: d_step {
		decides(me) && streams(me) && charges < CHARGES ->
		printf("node %d counts a request\n", me);
		charges++;
		charges_since_reset = charges_since_reset + was_reset;
		node[me].copy++;
		await_replica(me)
	}
	:: d_step {
		decides(me) && streams(me) && those(is_frozen) != 0 && !was_reset ->
		printf("node %d resets the counter\n", me);
		was_reset = true;
		node[me].copy = MARK;
		await_replica(me)
	}
	:: d_step {
		is_up(me) && me != owner && (!is_up(owner) || decides(owner) && moves < MOVES) ->
		printf("node %d becomes the owner\n", me);
		moves = moves + is_up(owner);
		owner = me
	}
	:: d_step { /* (beginStall) */
		streams(me) && !node[me].stalled && stalls < STALLS ->
		printf("node %d finds its replica node stalled\n", me);
		stalls++;
		reply_if(planted(reply_at_stall), me);
		node[me].stalled = true
	}
	:: d_step { /* (endStall) */
		is_up(me) && node[me].stalled ->
		printf("node %d hears from its replica node again\n", me);
		node[me].stalled = false
	}
	:: d_step {
		crashes < CRASHES ->
		crashes++;
		crash(me)
	}
	:: d_step {
		crashes < CRASHES && me == 0 ->
		crashes++;
		crash(0);
		crash(1)
	}
	:: d_step {
		decides(me) && freezes < FREEZES ->
		printf("node %d freezes\n", me);
		freezes++;
		node[me].health = frozen;
		node[me].waiting = 0
	}
	:: d_step { /* The fence has closed, which releases the counter. (close) */
		is_frozen(me) ->
		printf("node %d resumes\n", me);
		node[me].health = up;
		node[me].phase = (planted(no_fence) -> holding : released);
		node[me].doubt = true
	}
	od
}

/*
 * The promises
 */

#define is_current(n) (node[n].copy >= confirmed)
#define zones_with_current_copy ((is_current(0) || is_current(1)) + is_current(2) + is_current(3))
#define has_old_usage(n) (marked(confirmed) && usage(node[n].copy) > charges_since_reset)

#define one_holder (decides(0) + decides(1) + decides(2) + decides(3) <= 1)
#define two_copies (zones_with_current_copy >= 2 - crashes)
#define nothing_lost ((those(decides) & ~those(is_current)) == 0)
#define reset_lasts ((those(decides) & those(has_old_usage)) == 0)

/* These variables only give each promise a name in Spin's output. */
hidden byte two_holders, single_copy, usage_lost, reset_undone;

proctype Promises() {
end:	do
	:: d_step { !one_holder -> two_holders = true; assert(!two_holders) }
	:: d_step { !two_copies -> single_copy = true; assert(!single_copy) }
	:: d_step { !nothing_lost -> usage_lost = true; assert(!usage_lost) }
	:: d_step { !reset_lasts -> reset_undone = true; assert(!reset_undone) }
	od
}

/* At first, the holder and its replica node have one confirmed request. Either, or neither, has a neighbor in its zone. */
init {
	byte standby, n, peer;
	atomic {
		if
		:: owner = 2; standby = 0
		:: ALL_PLACEMENTS -> owner = 0; standby = 2
		:: ALL_PLACEMENTS -> owner = 2; standby = 3
		fi;
		printf("node %d holds the counter at 1, and node %d has the replica\n", owner, standby);
		confirmed = 1;
		node[owner].phase = holding;
		node[owner].copy = 1;
		node[owner].firsthand = true;
		node[owner].standby = standby;
		node[owner].snapshot = complete;
		node[standby].phase = replica;
		node[standby].copy = 1;
		standby = 0; /* so that equal states of different runs are recognized */

		for (n : 0 .. NODES - 1) {
			run Handoff(n);
			run Cleanup(n);
			run Events(n);
			for (peer : 0 .. NODES - 1) {
				if
				:: peer != n -> run Replication(n, peer)
				:: else
				fi
			}
		};
		run Promises()
	}
}
