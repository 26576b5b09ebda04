package fallback

import (
	"errors"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// A look asks a node whether its copy of a counter allows a call, for on_failure: local. If so, the node adds the cost
// to the tally beside its copy.

// An Inquiry has the looks for one call, and their answers. It is not safe for concurrent use.
type Inquiry struct {
	decider *Decider
	look    owner.Call
	began   int64
	probes  []*Probe

	opinion     Opinion
	counted     bool           // a copy contains the call
	tallyDenies bool           // a tally has denied the call, although its copy would allow it
	copyDenial  *limit.Verdict // of another node's copy; unlike a tally's denial, it is worth remembering

	// inTallies says that on_failure has allowed the request, and that the cost stays in the tallies unless outcome
	// says that the owner has counted it.
	inTallies bool
	outcome   outcome

	answerers []membership.NodeID // the nodes that have answered from a copy
	corrected []membership.NodeID // the nodes that have been sent a correction
}

// A Probe is one look at one copy.
type Probe struct {
	Node membership.NodeID

	inquiry  *Inquiry
	step     owner.TallyStep
	answered bool
	allowed  bool
	late     Unanswered // set if the look was sent, and missed its deadline
}

// An OwnerState says what has become of a call so far.
type OwnerState uint8

const (
	Awaited     OwnerState = iota // the owner has the call, and may still count it
	Uncounted                     // no node has counted the call, but the owner may have a copy
	Unowned                       // the same, and the takeover waits for a network partition to end
	Unreachable                   // the owner cannot be asked
	CountedHere                   // this node has counted the call, and waits for the replica or the disk
)

// A Delay describes a call that is late, or whose owner has failed.
type Delay struct {
	Owner OwnerState
	// MayAsk says that there is time to ask other nodes.
	MayAsk bool
	// FromOverload reports whether the call is late because of load, and not because a node has failed.
	FromOverload func() bool
	// Receivers is set while this node's ring is empty because its cluster moves to another cluster. It lists the nodes
	// with this node's seed that may have the counter. They cannot allow a Take, because the counter may still be on its way.
	Receivers []membership.NodeID
}

// hasCopies reports whether on_failure decides a rule's checks from copies of its counters.
func hasCopies(rule *algorithm.Rule) bool {
	return rule.OnFailure == limit.FailLocal && algorithm.Slack(rule.Spec) >= 0
}

// NeedsCheckID reports whether a copy of the counter could deny a call because of the call's own charge.
func NeedsCheckID(c *owner.Call) bool {
	return followsRequest(c) && c.Rule.OnFailure != limit.FailDeny && algorithm.Slack(c.Rule.Spec) >= 0
}

// Inquire consults this node's copy of a call's counter, and returns the looks to send to other nodes. The Inquiry
// is nil if no copy could change the answer of on_failure.
func (d *Decider) Inquire(now int64, c *owner.Call, delay Delay) (q *Inquiry, toSend []*Probe) {
	kind := c.Kind()
	asksForQuota := kind.NeedsQuota() || kind == owner.KindPeek && c.Hold.Kind != algorithm.Resumed
	if !asksForQuota || !hasCopies(c.Rule) {
		return nil, nil
	}
	q = &Inquiry{decider: d, look: Look(c), began: now}
	q.look.Counter = slices.Clone(c.Counter)
	var denial limit.Verdict
	switch {
	case delay.Owner == CountedHere:
		q.lookHere(now, owner.TallyPeek)
	case d.knownToDeny(now, c, &denial):
		q.opinion.Add(&denial, false)
	case len(delay.Receivers) > 0:
		q.lookHere(now, q.look.Step)
		if q.isOpen() && delay.MayAsk {
			return q, q.denialProbes(delay.Receivers)
		}
	case delay.FromOverload() && d.shares.allows(now, c):
		q.lookHere(now, owner.TallyPeek) // this starts no tally, so the share decides unless a copy denies
		if q.isOpen() && delay.MayAsk {
			return q, q.denialProbes(d.cfg.Cluster.Rings().Standbys(c.Partition))
		}
	default:
		q.lookHere(now, q.look.Step)
		if q.isOpen() && delay.MayAsk {
			return q, q.peerProbes(now, delay.Owner)
		}
	}
	return q, nil
}

// Decides reports whether the answers so far decide the call, so that the node's share does not. q may be nil.
func (q *Inquiry) Decides() bool { return q != nil && (q.counted || q.opinion.Decides) }

// isOpen reports whether further answers could change the decision.
func (q *Inquiry) isOpen() bool { return !q.counted && !q.opinion.Denies() }

func (q *Inquiry) lookHere(now int64, step owner.TallyStep) {
	cfg := &q.decider.cfg
	if cfg.Copies == nil {
		return
	}
	p := q.addProbe(cfg.Cluster.Self(), step)
	look := p.Look()
	var v limit.Verdict
	err := cfg.Copies.Decide(now, &look, &v)
	p.Answer(&v, err)
}

// peerProbes returns a look for each node that may have a copy.
func (q *Inquiry) peerProbes(now int64, state OwnerState) (probes []*Probe) {
	cluster, partition := q.decider.cfg.Cluster, q.look.Partition
	rings := cluster.Rings()
	nodes := rings.Nodes(partition, now, state == Unowned || cluster.IsRedirected(now, partition))
	for _, node := range nodes {
		probes = q.appendProbe(probes, node, q.look.Step)
	}
	ownerNode := rings.Owner(partition)
	switch {
	case slices.Contains(nodes, ownerNode), state == Unreachable:
		return probes
	case state == Awaited:
		// The owner may count the call itself. If it is only waiting for its replica, the look finds that out.
		return q.appendProbe(probes, ownerNode, owner.TallyPeek)
	}
	return q.appendProbe(probes, ownerNode, q.look.Step)
}

// denialProbes returns looks that ask the nodes whether they would deny the call, and that count nothing.
func (q *Inquiry) denialProbes(nodes []membership.NodeID) (probes []*Probe) {
	for _, node := range nodes {
		probes = q.appendProbe(probes, node, owner.TallyPeek)
	}
	return probes
}

func (q *Inquiry) appendProbe(probes []*Probe, to membership.NodeID, step owner.TallyStep) []*Probe {
	if to == "" || to == q.decider.cfg.Cluster.Self() { // this node has consulted its own copy already
		return probes
	}
	return append(probes, q.addProbe(to, step))
}

func (q *Inquiry) addProbe(to membership.NodeID, step owner.TallyStep) *Probe {
	p := &Probe{Node: to, inquiry: q, step: step}
	q.probes = append(q.probes, p)
	return p
}

// Look returns the call to send.
func (p *Probe) Look() owner.Call {
	look := p.inquiry.look
	look.Step = p.step
	return look
}

// Answer takes the answer to the look, or the error that has ended the wait for it. It may change v.
func (p *Probe) Answer(v *limit.Verdict, err error) {
	p.answered = true
	if err != nil {
		p.late, _ = errors.AsType[Unanswered](err)
		return
	}
	q := p.inquiry
	q.answerers = append(q.answerers, p.Node)
	if owner.CutCountedFlag(v) {
		q.counted = true
		q.opinion.Add(v, false)
		return
	}
	p.allowed = v.Allowed
	byTally := owner.CutTallyFlag(v)
	q.opinion.Add(v, byTally && p.step == q.look.Step && !q.look.Rule.IsBlock())
	switch {
	case v.Allowed:
	case byTally:
		q.tallyDenies = true
	case p.Node != q.decider.cfg.Cluster.Self():
		denial := *v
		q.copyDenial = &denial
	}
}

// tallied reports whether the copy has added the cost to its tally, and whether that is known yet.
func (p *Probe) tallied() (tallied, known bool) {
	switch {
	case p.step != owner.TallyTake:
		return false, true
	case p.late != nil:
		fate := p.late.Fate()
		return fate == batch.Counted, fate != batch.Pending
	}
	return p.allowed, p.answered
}

// verdictFor returns the copies' verdict for a call.
func (q *Inquiry) verdictFor(c *owner.Call) limit.Verdict {
	v := q.opinion.Verdict
	switch {
	case v.Reason == limit.CostExceedsLimit && c.Least() <= c.Rule.LargestCost():
		v.Reason = limit.Unavailable // the owner could borrow from other regions
	case !v.Allowed || q.look.Step != owner.TallyTake:
	case c.Mode == algorithm.Peek: // another limit has denied the request since the looks were sent
		v.Remaining = min(v.Limit, v.Remaining+q.look.Cost)
	case c.Hold.Kind != algorithm.NoHold:
		v.Held = q.look.Cost
		v.InUse += v.Held
	}
	return v
}
