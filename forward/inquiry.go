package forward

import (
	"errors"
	"slices"

	"github.com/ringlimit/ringlimit/internal/copies"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// An inquiry has the looks for one call, and their answers. It may outlive its round; see corrections.go.
type inquiry struct {
	look        owner.Call
	began       int64
	probes      []*probe
	opinion     copies.Opinion
	tallyDenies bool

	decided bool // on_failure has answered by the opinion or by the owner's charge, and not by the share
	allowed bool // on_failure has allowed the request, so the cost stays in the tallies
	// outcome, unless it is nil, says whether the owner has counted the allowed request after all.
	outcome func() (counted, known bool)

	answerers []membership.NodeID // the nodes that have answered from a copy
	corrected []membership.NodeID // the nodes that have been sent a correction
}

// A copyNode is a node that may have a copy.
type copyNode struct {
	node membership.NodeID
	peer Peer // nil for this node
}

func (t *routes) copyNode(i int) copyNode { return copyNode{t.ring.Nodes()[i], t.peers[i]} }

// A probe is one look at one copy.
type probe struct {
	copyNode
	inquiry *inquiry
	step    owner.TallyStep

	answered bool
	allowed  bool
	late     *batch.Unanswered // set if the look was sent, and missed its deadline
}

func newInquiry(c *owner.Call, now int64) *inquiry {
	q := &inquiry{look: copies.Look(c), began: now}
	q.look.Counter = slices.Clone(c.Counter)
	return q
}

// newProbe returns a probe of the inquiry, and the call to send for it.
func (q *inquiry) newProbe(to copyNode, step owner.TallyStep) (*probe, owner.Call) {
	p := &probe{copyNode: to, inquiry: q, step: step}
	q.probes = append(q.probes, p)
	look := q.look
	look.Step = step
	return p, look
}

// take records the answer to a look. It reports whether the copy itself denies the call. Unlike a tally, which may be
// refunded at any moment, such a denial is worth remembering.
func (p *probe) take(v *limit.Verdict, err error) (copyDenies bool) {
	p.answered = true
	if err != nil {
		p.late, _ = errors.AsType[*batch.Unanswered](err)
		return false
	}
	p.allowed = v.Allowed
	p.inquiry.answerers = append(p.inquiry.answerers, p.node)
	byTally := owner.CutTallyMark(v)
	p.inquiry.tallyDenies = p.inquiry.tallyDenies || byTally && !v.Allowed
	look := &p.inquiry.look
	p.inquiry.opinion.Add(v, byTally && p.step == look.Step && !look.Rule.IsBlock())
	return !v.Allowed && !byTally
}

// tallied reports whether the copy has added the cost to its tally, and whether that is known yet.
func (p *probe) tallied() (tallied, known bool) {
	switch {
	case p.step != owner.TallyTake:
		return false, true
	case p.late != nil:
		fate := p.late.Fate()
		return fate == batch.Counted, fate != batch.Pending
	}
	return p.allowed, p.answered
}

// mayBeTallied reports whether any copy has the cost in its tally, or may still add it.
func (q *inquiry) mayBeTallied() bool {
	return slices.ContainsFunc(q.probes, func(p *probe) bool {
		tallied, known := p.tallied()
		return tallied || !known
	})
}

// correction returns what the tallies have to be told about the request, and whether that is known yet. TallyPeek
// means that they are right as they are.
func (q *inquiry) correction() (step owner.TallyStep, known bool) {
	if !q.allowed {
		return owner.TallyRefund, true
	}
	if q.outcome == nil {
		return owner.TallyPeek, true
	}
	counted, known := q.outcome()
	if counted {
		return owner.TallyConfirm, true
	}
	return owner.TallyPeek, known
}

// limitsShare reports whether a tally has decided the request, so that the node's share must not exceed what remains.
func (q *inquiry) limitsShare() bool {
	return q.decided && q.look.Step == owner.TallyTake && (q.allowed || q.tallyDenies)
}
