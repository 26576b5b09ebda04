package fallback

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// correctFor is how long an inquiry waits for the answers that its corrections depend on. A report waits as long.
const correctFor = 30 * time.Second

// Correct tells the tallies what became of the request that they allowed, as far as that is known by now. For example,
// the owner may have answered after all, or another limit may have denied the request. Call it when the request has been
// answered, and then until it reports true. Nobody waits for a correction, and a lost correction is not repeated.
func (q *Inquiry) Correct(now int64) (done bool) {
	if now-q.began > int64(correctFor) || !q.mayBeTallied() && len(q.corrected) == 0 {
		return true
	}
	step, known := q.correction()
	if step == owner.TallyPeek {
		return known
	}
	correction := q.look
	correction.Step = step
	correction.Age = time.Duration(now - q.began)
	tell := func(node membership.NodeID) {
		if !slices.Contains(q.corrected, node) {
			q.corrected = append(q.corrected, node)
			q.decider.tell(now, node, &correction)
		}
	}
	q.probes = slices.DeleteFunc(q.probes, func(p *Probe) bool {
		tallied, known := p.tallied()
		if tallied {
			tell(p.Node)
		}
		return known
	})
	if len(q.probes) > 0 {
		return false
	}
	// An owner that has answered a look had pulled the tallies before, so it has not inherited this request.
	heir := q.decider.heir(now, q.look.Partition)
	if heir != "" && len(q.corrected) > 0 && !slices.Contains(q.answerers, heir) {
		tell(heir)
	}
	return true
}

// mayBeTallied reports whether any copy has the cost in its tally, or may still add it.
func (q *Inquiry) mayBeTallied() bool { return slices.ContainsFunc(q.probes, (*Probe).mayBeTallied) }

func (p *Probe) mayBeTallied() bool {
	tallied, known := p.tallied()
	return tallied || !known
}

// correction returns what the tallies have to be told about the request, and whether that is known yet. TallyPeek
// means that there is nothing to tell, or nothing yet.
func (q *Inquiry) correction() (step owner.TallyStep, known bool) {
	if !q.inTallies {
		return owner.TallyRefund, true
	}
	counted, known := q.outcome()
	if counted != hold.NoRefund {
		return owner.TallyConfirm, true
	}
	return owner.TallyPeek, known
}

// heir returns the owner of a partition if it may have just taken over, because it has then inherited the tallies.
func (d *Decider) heir(now int64, partition int) membership.NodeID {
	rings := d.cfg.Cluster.Rings()
	if rings.IsNew(now) || d.cfg.Cluster.IsRedirected(now, partition) {
		return rings.Owner(partition)
	}
	return ""
}

func (d *Decider) tell(now int64, node membership.NodeID, correction *owner.Call) {
	switch {
	case node != d.cfg.Cluster.Self():
		d.cfg.Cluster.Tell(now, node, correction)
	case d.cfg.Copies != nil:
		_ = d.cfg.Copies.Decide(now, correction, new(limit.Verdict)) // a correction cannot fail
	}
}

// refundTallies takes a cost out of the tallies that may have it, because its report was canceled.
func (d *Decider) refundTallies(now int64, refund *owner.Call) {
	if !hasCopies(refund.Rule) {
		return
	}
	correction := Look(refund)
	correction.Step = owner.TallyRefund
	correction.Age = refund.Age
	self := d.cfg.Cluster.Self()
	d.tell(now, self, &correction)
	for _, node := range d.cfg.Cluster.Rings().Nodes(refund.Partition, now, true) {
		if node != self {
			d.tell(now, node, &correction)
		}
	}
}
