// Package forward is internal machinery that sends a check to the node that owns its counter. It is policy without
// sockets: whom to ask, for how long, and what to answer when nobody can be asked.
//
//	ours       decided here
//	not ours   a lease, the deny cache, then the owner, one hop away
//	elsewhere  while a counter changes hands: a hint is followed, then the search begins anew
//	otherwise  the rule's on_failure: the counter's copies or this node's share, allow, deny
//	several    all or none: in one step at each owner, with refunds between them
//	many       independent of each other: one hand-over to each owner
//
// A check is sent at most once to a node that may have counted it. It is sent
// again only when it was not counted: after "not mine" or "unknown rule", or when
// there is no process at the other end.
//
// The files, as a check passes them:
//
//	one, request, each  one call; those of one request; independent ones
//	plan                owners, and what the deny cache knows
//	dispatch            each owner is handed its calls
//	answers             the answers are waited for
//	search              what nobody has counted is asked anew
//	look, onfailure     calls without an owner's answer go to package forward/fallback
//	corrections         tallies learn what became of a request
//	overload            tallies are left out while owners are overloaded
//	reports             allowed requests are counted later, and denied requests are refunded
//	recall              denials that an overloaded node can give without asking
//	settle              the end of a hold
//	reset               what a node forgets when a counter is reset
//	leases              beside the checks: units of busy counters are borrowed
//
// This package carries no promise of compatibility.
package forward

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Local decides for the counters that this node holds: an *owner/driver.Driver. It
// waits for nothing. All times are in Unix nanoseconds of this node's clock.
type Local interface {
	// DecideFrame answers calls as of now, in their order; those that are joined, all or
	// none. An error is an owner.ErrNotHolder, such as a *transfer.NotMine with a hint, or
	// owner.ErrFull: then the call was not counted, nor any that it is joined with. Or it
	// is owner.ErrLater: late has the answer later, or never, when the deadline has passed
	// before; the call is Taken if it is charged already. It keeps nothing of calls and
	// results.
	DecideFrame(now, deadline int64, calls []owner.Call, results []owner.Result, late owner.Late, frame uint64)
	// Decide answers one call that this node most likely holds, into v. The error is
	// owner.ErrFull, or owner.ErrNotHolder itself: DecideFrame is to be asked then. If the
	// answer has to wait, the call is charged, and late has the answer at 0, sooner or later.
	Decide(now int64, c *owner.Call, v *limit.Verdict) (late *batch.Inbox, err error)
	// Cancel ends the wait of calls for the partition that late was to have the answers
	// to: their caller has given up, and they are not counted any more. Late has the answers
	// to those that were counted before, unless their charges still wait for a replica.
	Cancel(partition int, late owner.Late)
}

// Peer is the way to one other node.
type Peer interface {
	// Ask has the node decide the calls, and does not wait. Calls that are joined are decided
	// all or none. The answer to calls[i] is put into the inbox at first+i, once, by the
	// deadline, in Unix nanoseconds of this node's clock. An error is a *transfer.NotMine,
	// owner.ErrFull or one of this package's; one that means that a call was not counted is
	// that of all it is joined with.
	//
	// With rules, each call brings its rule's definition. Without, the answer to one whose
	// rule the owner lacks is ErrUnknownRule, and it is to be asked again with rules. Ask
	// keeps nothing of calls. If an answer is missing at the inbox's RemindAt, the inbox is rung.
	Ask(calls []owner.Call, rules bool, deadline int64, to *batch.Inbox, first int)
}

// A Cork keeps this node's replication back from Insert until Remove, so that a request's replicas and its
// calls to the same peer share one write. Its methods must be safe for concurrent use, and must not wait.
type Cork interface {
	Insert()
	Remove()
}

// Observer is told what goes wrong, and how long a hop takes. Its methods must
// be safe for concurrent use and quick.
type Observer interface {
	// ForwardFailed counts a check that no owner decided, and a refund that was
	// lost. The reason is one of a few words: see Reason; and "refund" for one that
	// DecideAll has lost.
	ForwardFailed(reason string)
	// FallbackActive says that on_failure has begun to answer (true), or that
	// owners answer again (false).
	FallbackActive(active bool)
	// Forwarded times a check that another node has decided.
	Forwarded(took time.Duration)
	// Waited times a check that this node has decided after a while.
	Waited(took time.Duration)
	// RingMismatch counts an answer of a node that does not hold the counter and
	// whose ring is another than the one by which it was asked. Without a change
	// of members it should cease within seconds.
	RingMismatch()
}
