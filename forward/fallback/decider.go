// Package fallback is internal machinery that decides the calls that no owner has answered in time, and sees to it that
// each counter ends up with the cost of exactly the allowed requests. It has no clock, no network and no goroutines, so
// package forward and the simulation run the same code. forward/DESIGN.md explains the design.
//
// A node uses a [Decider] like this:
//
//  1. When a call is late, or its owner cannot be asked, [Decider.Inquire] says which copies of the counter to ask.
//  2. When the deadline has passed or all answers are there, [Decider.Finish] decides the request.
//  3. [Inquiry.Correct] is repeated until the copies know what became of the request.
//
// All times are in Unix nanoseconds of the node's clock.
//
// This package carries no promise of compatibility.
package fallback

import (
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback/countercache"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// Config has the parts of a node that a Decider needs. All fields but Copies and Reports are required.
type Config struct {
	Cluster Cluster
	Known   Known
	Copies  *owner.Table // from whose counters and replicas on_failure: local may allow calls
	Shares  ShareTable   // in which the node counts its shares, all in partition 0
	Reports Reports
	Refunds Refunds

	Capacity int64 // how many checks per second on_failure: local may allow in the whole cluster
	Denials  int   // how many denials are remembered until their retry time
}

// Cluster is the node's view of the other nodes.
type Cluster interface {
	// Self returns the node's own name.
	Self() membership.NodeID
	// Sharers returns among how many nodes a limit is divided.
	Sharers() int
	// Rings returns the current ring and the rings before it.
	Rings() History
	// IsRedirected reports whether calls for a partition have lately been redirected, as in a paced handoff.
	IsRedirected(now int64, partition int) bool
	// Tell sends a correction to another node, and does not wait.
	Tell(now int64, to membership.NodeID, correction *owner.Call)
}

// Known is the counters that this node has, of whatever partitions: its *owner.Table.
type Known interface {
	// Refuses answers a Take or a Peek into v if the counter, as it was when this node last
	// heard of it, does not allow it.
	Refuses(now int64, c *owner.Call, v *limit.Verdict) bool
}

// Reports takes the calls that on_failure has allowed, so that their owners count them later. Its methods must
// be safe for concurrent use and quick, and must keep nothing of the call. *reports.Queue implements it.
type Reports interface {
	// Add takes a call that no owner has counted.
	Add(now int64, c *owner.Call)
	// AddUnlessCounted takes a call that an owner may still count. The function says what is known so far. It
	// says counted if the owner may have counted the call and cannot be asked.
	AddUnlessCounted(now int64, c *owner.Call, outcome func() (counted, known bool))
	// Cancel takes the cost of a refund out of the reports that no owner has acknowledged, if it can.
	Cancel(refund *owner.Call) bool
}

// Refunds takes the calls of denied requests, so that their owners give the cost back. It is used like Reports.
type Refunds interface {
	// Refund takes a call that an owner has counted at chargedAt or later, or may still count. The function says what
	// is known so far.
	Refund(now, chargedAt int64, c *owner.Call, outcome func() (counted hold.RefundKind, known bool))
}

// A Decider has what one node needs for on_failure. It is safe for concurrent use.
type Decider struct {
	cfg       Config
	usedUp    *usedUp
	overLimit *overLimit
	shares    *shares
	capacity  *capacity
	holds     talliedHolds

	// refunding has the counters for which a denied call may still have to be refunded, with that call's outcome.
	refunding countercache.Cache[outcome]
}

// New returns a Decider.
func New(cfg Config) *Decider {
	return &Decider{
		cfg:       cfg,
		usedUp:    newUsedUp(cfg.Denials),
		overLimit: newOverLimit(min(cfg.Denials, overLimitSize)),
		shares:    newShares(cfg.Shares, cfg.Cluster.Sharers, min(cfg.Denials, maxUsedShares)),
		capacity:  &capacity{total: min(cfg.Capacity, limit.MaxLimit), sharers: cfg.Cluster.Sharers},
		refunding: countercache.New[outcome](min(cfg.Denials, refundingSize)),
	}
}

// minOwnWait is the shortest wait for which a node remembers a denial of its own. Shorter denials are
// too frequent to be worth an allocation.
const minOwnWait = time.Second

// NoteAllowed takes an owner's verdict that allows a call, which was sent at the given time.
func (d *Decider) NoteAllowed(sent int64, c *owner.Call, v *limit.Verdict) {
	if d.usedUp.mayHave(c.ID) {
		d.usedUp.allowed(sent, c, v)
	}
}

// NoteDenied takes another node's denial of a call. It may shorten the wait in v.
func (d *Decider) NoteDenied(sent, now int64, c *owner.Call, v *limit.Verdict) {
	d.shortenIfRefunding(now, c, v)
	d.usedUp.add(sent, now, c, v)
	d.overLimit.add(now, c)
}

// NoteOwnDenial takes this node's denial of a call for one of its own counters. The denial is remembered because the
// counter may move to a node that is then slow to answer.
func (d *Decider) NoteOwnDenial(sent int64, now func() int64, c *owner.Call, v *limit.Verdict) {
	if v.RetryAfter >= minOwnWait && !d.usedUp.knows(sent, c) {
		d.usedUp.add(sent, now(), c, v)
	}
}

// NoteRefunded takes the news that an owner has applied a refund. A refund without an answer changes nothing, so that
// a lost refund does not earn a fresh share.
func (d *Decider) NoteRefunded(now int64, id owner.ID) {
	d.usedUp.Forget(now, id)
	d.refunding.Drop(id)
}

// RemembersDenial answers a call into v if an earlier denial still applies to it.
func (d *Decider) RemembersDenial(now int64, c *owner.Call, v *limit.Verdict) bool {
	return d.usedUp.denies(now, c, v)
}

// knownToDeny answers a call into v if this node knows that the owner would deny it.
func (d *Decider) knownToDeny(now int64, c *owner.Call, v *limit.Verdict) bool {
	return d.cfg.Known.Refuses(now, c, v) || d.usedUp.denies(now, c, v)
}

// Reset drops everything by which on_failure could still deny a counter that its owner has reset.
func (d *Decider) Reset(now int64, partition int, id owner.ID) {
	d.usedUp.Forget(now, id)
	d.overLimit.Forget(now, id)
	d.shares.reset(now, id)
	if d.cfg.Copies != nil {
		d.cfg.Copies.ForgetTally(partition, id)
	}
}

// CancelUnreported answers a Refund into v if this node can take its cost out of its undelivered reports.
// The owner then hears of neither the charge nor the refund, and need not be reachable.
func (d *Decider) CancelUnreported(now int64, refund *owner.Call, v *limit.Verdict) bool {
	isReset := refund.Cost == limit.MaxCost
	if d.cfg.Reports == nil || isReset || !d.cfg.Reports.Cancel(refund) {
		return false
	}
	d.refundTallies(now, refund)
	*v = unlimited(refund.Rule)
	if refund.Rule.OnFailure == limit.FailLocal {
		*v = d.shares.giveBack(now, refund)
	}
	v.Source = limit.SourceFallback
	v.Rule = refund.Rule.Public()
	return true
}

// unlimited returns the verdict of on_failure: allow.
func unlimited(rule *algorithm.Rule) limit.Verdict {
	return limit.Verdict{Allowed: true, Limit: rule.Capacity(), Remaining: rule.Capacity()}
}
