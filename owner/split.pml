/*
 * A Spin model of who decides for one counter with "durability: sync" while the network is split. It covers the split
 * wait, repaired losses, the fence and fallback reports. DESIGN.md describes the protocol, and replication.pml models
 * its messages.
 *
 * ".ci/spin" checks the promises at the end of this file in every reachable state. It also plants each of the
 * faults below, and expects a broken promise. To see how a fault does harm, copy this file to an empty directory and run:
 *
 *	spin -DFAULT=forwarder_is_witness -DFORWARDERS=1 -search split.pml
 *	spin -DFAULT=forwarder_is_witness -DFORWARDERS=1 -t -T -B split.pml
 *
 * The network can split into any two sides, heal, or go straight from one split to another. Each side has its own
 * ring, so any owner may try to acquire the counter at any time.
 *
 * The model makes these assumptions. The simulation in chaos/sim does without them.
 *
 *   - All links within a side work, and a message within a side takes no time.
 *   - A fence closes before the network changes again, and before another node takes over or notices a death or a return.
 *   - No two nodes swap sides during an acquisition. A node that has answered could otherwise replace the holder's
 *     witness, which would then answer too, and the holder would seem to be alone.
 *   - One node acquires at a time, but it may give up at any step.
 *   - No node crashes, joins, leaves or withdraws, and no split outlasts the wait. A crashed node looks like one that
 *     is cut off alone, and the promise has_second_copy says what a crash or a stop during the wait would leave.
 *   - At most one loss is repaired, and it is the loss of one node. Three members or zones remain, so the repair is never
 *     revoked, and a wary node that loses its last witness always waits.
 *   - The groups never change. In the code, nodes that are left with two zones count members instead.
 *   - A backup takes one step, so has_second_copy checks only that a backup is made, and not how it travels.
 */

#ifndef OWNERS
#define OWNERS 3 /* 3 to 5 */
#endif
#ifndef FORWARDERS
#define FORWARDERS 0 /* 1: there is one more node, which only forwards checks */
#endif
#ifndef ZONES
#define ZONES 54321 /* one digit for each owner, with node 0 last; a node without a zone has a digit of its own */
#endif
#ifndef CHANGES
#define CHANGES 2 /* how often the network may change */
#endif
#ifndef REQUESTS
#define REQUESTS 1
#endif
#ifndef REPAIRS
#define REPAIRS 0 /* 1: the other nodes may repair the loss of a node */
#endif

/* Each planted fault breaks one rule of the protocol. */
mtype:Fault = {
	no_fault,
	no_wait, majority_takes_over, doubt_is_handoff, no_objection, keep_old_answers, report_to_acquirer,
	forwarder_is_witness, neighbor_is_witness, replica_in_own_zone,
	count_two_zones, ignore_own_zone, count_members, count_forwarder,
	count_repaired, repair_without_all, repair_with_two_left, returned_is_witness, hand_off_to_returned, confirm_alone,
	no_backup
}
#ifndef FAULT
#define FAULT no_fault
#endif
#define planted(fault) (FAULT == fault)

#define NODES (OWNERS + FORWARDERS)
#define NOBODY NODES

/* A set of nodes has one bit for each node. */
#define only(n) (1 << (n))
#define has(set, n) (((set) & only(n)) != 0)
#define size(set) (has(set, 0) + has(set, 1) + has(set, 2) + has(set, 3) + has(set, 4) + has(set, 5))
#define ALL_NODES (only(NODES) - 1)
#define ALL_OWNERS (only(OWNERS) - 1)
#define max(a, b) ((a) > (b) -> (a) : (b))

/* The nodes that count as one member with each node: its zone if there are at least three zones, or else the node alone. */
byte group[6];

#define within(set, n) (((set) & ~group[n]) == 0)
#define one_group(set) (within(set, 0) || within(set, 1) || within(set, 2) || within(set, 3) || within(set, 4) || within(set, 5))

byte far_side; /* the nodes that are cut off from node 0 */

#define side_of(n) (has(far_side, n) -> far_side : ALL_NODES & ~far_side)
#define reaches(a, b) (has(far_side, a) == has(far_side, b))

byte usage[NODES]; /* each node's copy of the counter */
byte holders;
byte in_doubt;   /* the nodes that stopped deciding because their fence closed; only a planted fault needs this */
byte unreported; /* requests that on_failure has allowed, and that no holder has counted yet */

byte acquirer = NOBODY;
byte unasked; /* the nodes from which the acquirer still needs an answer */
byte silent;  /* the nodes that the acquirer has declared dead */

bool postponed; /* the acquirer has all answers, and has done what it can before the wait ends */

byte lost = NOBODY; /* the node whose loss has been repaired */
byte unaware;       /* the nodes that do not count the lost node as silent, because they have not heard of its return */
byte wary;          /* the nodes that do not trust the lost node yet */

#define lost_for(set, n) (has(set, n) -> only(lost) : 0)

/* The protocol reads none of this. */
byte allowed, changes;
bool side_grew; /* a node has come to the acquirer's side during the acquisition */

inline end_acquisition() {
	acquirer = NOBODY;
	unasked = 0;
	postponed = false;
	side_grew = false;
	silent = 0
}

/*
 * The fence
 */

/* Only a witness's answer keeps a node's fence open. A node and its witness are never one group, so the other side waits. */
#define witnesses(n) ((planted(forwarder_is_witness) -> ALL_NODES : ALL_OWNERS) & ~(planted(neighbor_is_witness) -> only(n) : group[n]))
#define trusted_witnesses(n) (witnesses(n) & ~(planted(returned_is_witness) -> 0 : lost_for(wary, n)))
#define has_witness(n) ((trusted_witnesses(n) & side_of(n)) != 0)

byte closing; /* the owners that have lost all witnesses, but have not noticed yet */

proctype Fence(byte me) {
end:	do
	:: d_step {
		has(closing, me) ->
		printf("the fence of node %d closes\n", me);
		closing = closing & ~only(me);
		in_doubt = in_doubt | (holders & only(me) & (planted(doubt_is_handoff) -> ALL_NODES : 0));
		holders = holders & ~only(me);
		if
		:: acquirer == me -> end_acquisition()
		:: else
		fi
	}
	od
}

/*
 * Handoffs, takeovers and the split wait
 */

#define counted_by(n) ((planted(count_forwarder) -> ALL_NODES : ALL_OWNERS) & ~(planted(ignore_own_zone) -> group[n] : 0))
#define too_many(set) (planted(count_members) -> size(set) >= 2 : !one_group(set))
#define unrepaired(n) (silent & ~lost_for(unaware, n))
#define must_wait(n) too_many((planted(count_repaired) -> silent : unrepaired(n)) & counted_by(n))

#define skips_wait(n) (planted(no_wait) || planted(doubt_is_handoff) && has(in_doubt, n) || \
	planted(majority_takes_over) && 2 * size(silent & ALL_OWNERS) < OWNERS)

/* A node gives no answer while it may be the witness of a holder that was declared dead. */
#define objects(n) ((silent & holders & side_of(n)) != 0 && !planted(no_objection))

/* The other side may no longer count the lost node, so it would take over from a holder that has only that node beside it. */
#define may_hand_off(n) (acquirer != lost || !has(wary, n) || planted(hand_off_to_returned))

inline ask_everyone() {
	postponed = false;
	unasked = ALL_NODES & ~silent & ~only(acquirer)
}

/* A question and its answer both carry their sender's records. */
inline share_records(n) {
	unaware = unaware & ~(has(unaware, n) && has(unaware, acquirer) -> 0 : only(n) | only(acquirer))
}

inline hold() {
	printf("node %d holds the counter at %d\n", acquirer, usage[acquirer]);
	holders = holders | only(acquirer);
	end_acquisition()
}

proctype Owner(byte me) {
end:	do
	:: d_step { /* Even a node without a witness may try, because its fence opens once it has declared the others dead. */
		acquirer == NOBODY && !has(holders, me) ->
		printf("node %d begins to acquire\n", me);
		acquirer = me;
		ask_everyone()
	}
	:: d_step {
		acquirer == me && unasked == 0 && closing == 0 && (!must_wait(me) || skips_wait(me)) ->
		printf("node %d takes over without a handoff\n", me);
		hold()
	}
	:: d_step {
		acquirer == me ->
		printf("node %d gives up\n", me);
		end_acquisition()
	}
	od
}

/* What the acquirer hears from one member. */
proctype Member(byte me) {
end:	do
	:: d_step {
		has(unasked, me) && reaches(acquirer, me) && !has(holders, me) && !objects(me) ->
		printf("node %d answers that it has %d\n", me, usage[me]);
		usage[acquirer] = max(usage[acquirer], usage[me]);
		share_records(me);
		unasked = unasked & ~only(me)
	}
	:: d_step { /* A handoff never waits. The holder is pulled last. */
		unasked == only(me) && reaches(acquirer, me) && has(holders, me) && may_hand_off(me) ->
		printf("node %d hands off the counter\n", me);
		usage[acquirer] = max(usage[acquirer], usage[me]);
		share_records(me);
		holders = holders & ~only(me);
		hold()
	}
	:: d_step { /* Members are declared dead one at a time. */
		acquirer != NOBODY && !has(silent, me) && !reaches(acquirer, me) && closing == 0 ->
		printf("node %d declares node %d dead\n", acquirer, me);
		silent = silent | only(me);
		ask_everyone()
	}
	:: d_step { /* The answers from before the wait are out of date, because the other side has kept deciding. */
		has(silent, me) && reaches(acquirer, me) && (closing == 0 || acquirer == lost) ->
		printf("node %d hears from node %d again\n", acquirer, me);
		silent = silent & ~only(me);
		if
		:: planted(keep_old_answers)
		:: else -> ask_everyone()
		fi
	}
	:: d_step { /* The acquirer may have the only copy on its side. */
		acquirer != NOBODY && unasked == 0 && must_wait(acquirer) && !postponed && me != acquirer && me < OWNERS && reaches(acquirer, me) ->
		printf("node %d postpones the takeover, with a backup on node %d\n", acquirer, me);
		usage[me] = max(usage[me], (planted(no_backup) -> 0 : usage[acquirer]));
		postponed = true
	}
	od
}

/*
 * Repaired losses
 */

#define far_from(n) (ALL_NODES & ~side_of(n))

/*
 * Every other member must report that the counter has a holder, and that it acquires nothing. A member that is cut off
 * too, but has not been noticed yet, cannot report.
 */
#define all_report(n) (side_of(n) == only(n) && (holders & far_from(n)) != 0 || planted(repair_without_all) && far_side != 0)
#define is_quiet(set) (acquirer == NOBODY || !has(set, acquirer))

/* Two nodes that lose each other would both take over, so three members or zones must remain. */
#define enough_remain(n) (!one_group(ALL_OWNERS & ~only(n) & ~group[(n == 0 -> 1 : 0)]) || planted(repair_with_two_left))

proctype Repair(byte me) {
end:	do
	:: d_step {
		lost == NOBODY && closing == 0 && all_report(me) && is_quiet(far_from(me)) && enough_remain(me) ->
		printf("the loss of node %d is repaired\n", me);
		lost = me;
		unaware = far_from(me);
		wary = unaware
	}
	:: d_step {
		has(unaware, me) && reaches(me, lost) ->
		printf("node %d hears that node %d is back\n", me, lost);
		unaware = unaware & ~only(me)
	}
	:: d_step { /* Whoever takes over from this node alone will ask that witness, and then count the lost node again. */
		has(wary, me) && !has(unaware, me) &&
		((witnesses(me) & side_of(me) & ~unaware & ~only(lost)) != 0 || planted(confirm_alone)) ->
		printf("node %d trusts node %d again\n", me, lost);
		wary = wary & ~only(me);
		closing = closing & ~(has_witness(me) -> only(me) : 0)
	}
	od
}

/*
 * Requests and fallback reports
 */

#define may_replicate(n, peer) (has(holders, n) && reaches(n, peer) && (!has(group[n], peer) || planted(replica_in_own_zone)))

inline charge(n, peer) {
	usage[n]++;
	usage[peer] = max(usage[peer], usage[n])
}

proctype Charges(byte me, peer) {
end:	do
	:: d_step {
		may_replicate(me, peer) && allowed < REQUESTS ->
		printf("node %d allows a request, with a copy on node %d\n", me, peer);
		allowed++;
		charge(me, peer)
	}
	:: d_step { /* Only a holder takes reports. A merge keeps the larger copy, so it would not add up two sides. */
		unreported > 0 && (may_replicate(me, peer) || planted(report_to_acquirer) && acquirer == me && reaches(me, peer)) ->
		printf("node %d counts a report, with a copy on node %d\n", me, peer);
		unreported--;
		charge(me, peer)
	}
	od
}

proctype Fallback() {
end:	do
	:: d_step {
		allowed < REQUESTS ->
		printf("on_failure allows a request\n");
		allowed++;
		unreported++
	}
	od
}

proctype Network() {
	byte n, old_side;
end:	do
	:: atomic {
		changes < CHANGES && closing == 0 ->
		changes++;
		postponed = false;
		old_side = side_of(acquirer);
		far_side = 0;
		printf("the network changes\n");
		for (n : 1 .. NODES - 1) {
			if
			:: far_side = far_side | only(n); printf("node %d is cut off from node 0\n", n)
			:: skip
			fi
		};
		for (n : 0 .. OWNERS - 1) {
			closing = closing | (has_witness(n) -> 0 : only(n))
		};
		side_grew = acquirer != NOBODY && (side_grew || (side_of(acquirer) & ~old_side) != 0);
		if /* The assumptions rule out a swap during an acquisition. */
		:: side_grew && (old_side & ~side_of(acquirer)) != 0 -> end_acquisition()
		:: else
		fi;
		n = 0; /* so that equal states are recognized */
		old_side = 0
	}
	od
}

/*
 * The promises
 */

#define is_exact(n) (!has(holders, n) || usage[n] + unreported == allowed)

#define one_holder (size(holders) <= 1)
#define all_counted (is_exact(0) && is_exact(1) && is_exact(2) && is_exact(OWNERS - 2) && is_exact(OWNERS - 1))

/* While a takeover is postponed, its side can lose any one node and still has the counter. */
#define backs_up(n) (n != acquirer && reaches(acquirer, n) && usage[n] >= usage[acquirer])
#define has_second_copy (!postponed || backs_up(0) || backs_up(1) || backs_up(2) || backs_up(OWNERS - 2) || backs_up(OWNERS - 1))

/*
 * The loss of one node, or of one of three zones, neither delays a takeover nor closes a survivor's fence. That also
 * holds after a repaired loss.
 */
#define survives(n) (one_group(ALL_OWNERS & ~side_of(n)) && !planted(repair_with_two_left)) /* that fault does worse harm */
#define waits_for_one (one_group(unrepaired(acquirer) & ALL_OWNERS) && must_wait(acquirer))
#define stays_available (acquirer == NOBODY || !waits_for_one && (!survives(acquirer) || has_witness(acquirer)))

/* These variables only give each promise a name in Spin's output. */
byte two_holders, usage_lost, needless_wait, single_copy;

proctype Promises() {
end:	do
	:: d_step { !one_holder -> two_holders = true; assert(!two_holders) }
	:: d_step { one_holder && !all_counted -> usage_lost = true; assert(!usage_lost) }
	:: d_step { !stays_available -> needless_wait = true; assert(!needless_wait) }
	:: d_step { !has_second_copy -> single_copy = true; assert(!single_copy) }
	od
}

int digits = ZONES;
byte zone[OWNERS], zones;

/* Node 0 holds the counter at first. Handoffs can move it to any owner before the first split. */
init {
	byte n, peer;
	atomic {
		for (n : 0 .. OWNERS - 1) {
			zone[n] = digits % 10;
			digits = digits / 10;
			zones = zones | only(zone[n])
		};
		for (n : 0 .. OWNERS - 1) {
			for (peer : 0 .. OWNERS - 1) {
				if
				:: peer == n || zone[peer] == zone[n] && (size(zones) >= 3 || planted(count_two_zones)) -> group[n] = group[n] | only(peer)
				:: else
				fi;
				if
				:: peer != n -> run Charges(n, peer)
				:: else
				fi
			};
			run Fence(n);
			run Owner(n);
			if
			:: REPAIRS > 0 -> run Repair(n)
			:: else
			fi;
			run Member(n)
		};
		for (n : OWNERS .. NODES - 1) {
			group[n] = only(n);
			run Member(n)
		};
		holders = only(0);
		run Fallback();
		run Network();
		run Promises()
	}
}
