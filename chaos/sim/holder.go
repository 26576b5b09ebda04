package sim

import (
	"cmp"
	"slices"

	"github.com/ringlimit/ringlimit/forward/fallback/reports"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// These are as in internal/node.
const (
	reportTimeout = 2 * s
	settleTime    = 1500 * ms
	adoptTime     = 3 * s // for all attempts
)

// flaw is a mistake that is planted in what surrounds the real code, for the oracle to notice.
type flaw uint8

const (
	flawless      flaw = iota
	silentHolders      // they say nothing when a partition moves
	noReports
	trustedAsks // what was being asked for counts as admitted
	noTrace     // of a settle
	gossipAlone // declares holders dead

	arrivalOrder   // each owner serves its claims as they arrived there
	hopefulWaiters // a call without an answer counts as allowed
	eagerClaims    // a claim counts although its waiter could not use it

	noRelays // relayed messages are lost

	unreportedFallbacks
	noDoubts        // a call that its owner has counted is reported too
	reportedDoubts  // a call is reported although its owner may have counted it
	agelessReports  // they count as of their arrival
	noRefundReports // what was counted for a denied request stays counted
	anonymousChecks // a copy cannot tell that it contains a check
	keptReports     // a leaving node does not hand them on
	timelessResets  // a mark loses the time of its reset when it moves
	stubbornThaw    // a node that was frozen ignores the refunds of its successor

	distrustedHandoffs // a new owner doubts that it has the charges of the old owner
	trustedTakeovers   // or never doubts it

	incompleteReplicas // no replica learns that it is complete
	idleTallies        // looks add nothing to them
	forgottenTallies   // a new owner does not reserve their units

	noFlush    // a leaving node does not wait for the disks of its receivers
	noCopies   // a node does not write the counters that it has handed off
	noStepDown // a stand-in stays although its disk fails

	noKeptCopy   // an old holder drops its counters at the Ack
	hastyReplies // replies do not wait for an incomplete replica
	ignoredZones // the nodes do not know their zones
)

// holder gives package hold a clock and a network, for one process. It does what internal/node does.
type holder struct {
	n        *node
	id       uint64
	registry *hold.Registry
	holders  *hold.Requesters
	reporter

	requests   []*request       // that have no verdict, run, or wait for the answer to their settle
	busy       map[*node]int64  // until when an owner's answer to a report is waited for
	reported   map[*holder]bool // the holders whose reports have reached this process
	leaving    int64            // since when
	died       int64            // when; 0: it runs
	superseded bool             // another process has started under its name
}

// startHolder returns what the core of a new process is to know of its holds.
func (n *node) startHolder() transfer.Registry {
	if n.w.holding == nil {
		return nil
	}
	h := &holder{n: n, id: uint64(n.w.boots), holders: hold.NewRequesters(n.table), busy: map[*node]int64{}, reported: map[*holder]bool{}}
	h.registry = hold.NewRegistry(h.registryConfig())
	h.reporter = newReporter(n.w.cfg.Partitions, h.registry)
	n.holder = h
	n.later(n.w.between(1, int64(hold.TendEvery)), h.tend)
	if n.w.cfg.flaw == silentHolders {
		return nil
	}
	return h.registry
}

func (h *holder) registryConfig() hold.Config {
	return hold.Config{
		Requester: h.id, Partitions: h.n.w.cfg.Partitions, Locate: h.n.w.locate, Now: h.n.clock,
		Send:     func(c owner.Call, _ bool) { h.settle(c, true) },
		Refunded: func(id owner.ID) { h.n.gateway.decider.NoteRefunded(h.n.clock(), id) },
	}
}

func (w *world) locate(counter []byte) (owner.ID, int) {
	id := owner.Seed(1).ID(counter)
	return id, int(id.Hi % uint64(w.cfg.Partitions))
}

// tend repeats settles, reports, and tends the holds of this node's counters.
func (h *holder) tend() {
	now := h.n.clock()
	again, lost := h.registry.Due(now)
	if lost > 0 {
		h.n.w.wrong("%s gives up %d settles", h.n.id, lost)
	}
	for _, c := range again {
		h.settle(c, false)
	}
	h.queue.Send(now)
	if r := h.registry.Report(now); r != nil && h.n.w.cfg.flaw != noReports {
		h.report(r)
	}
	h.holders.Tend(now, h.life)
	h.n.later(int64(hold.TendEvery), h.tend)
}

func (h *holder) life(now int64, id membership.NodeID) transfer.Life {
	l := h.n.core.Life(now, id)
	if l.Gone && h.n.w.cfg.flaw == gossipAlone {
		l.Boot++ // as if that run were over for certain
	}
	return l
}

// report sends to each owner that is not waited for. A message that is lost between nodes that reach each other
// fails at once, as it does when a connection breaks.
func (h *holder) report(r *hold.Report) {
	w := h.n.w
	living := h.n.living()
	w.holding.skips(h, living)
	for _, m := range living.Members {
		to := w.node(m.ID)
		if to == nil || !m.Owner || w.now < h.busy[to] {
			continue
		}
		if to.up && !w.touch(h.n, to) {
			h.busy[to] = w.now + reportTimeout
		}
		h.tell(to, r)
	}
}

// tell sends a report, and then the lists that the owner asks for.
func (h *holder) tell(to *node, r *hold.Report) {
	self := h.n.core.Self()
	h.carry(h.n, to, func() {
		to.holder.reported[h] = true
		differing := to.holder.holders.Receive(to.clock(), self.ID, self.Boot, r)
		h.carry(to, h.n, func() {
			if delete(h.busy, to); h.n.holder != h || len(differing) == 0 {
				return
			}
			lists := &hold.Report{Requester: h.id}
			for _, p := range differing {
				list := h.registry.List(p, h.n.clock())
				sortHolds(list.Holds)
				lists.Lists = append(lists.Lists, list)
			}
			h.tell(to, lists)
		})
	})
}

// carry takes a message of a report from the holder to an owner, or back.
func (h *holder) carry(from, to *node, deliver func()) {
	if from == to {
		deliver()
		return
	}
	peer := to
	if to == h.n {
		peer = from
	}
	if lost := from.w.carry(from, to, datagram, deliver, nil); lost {
		from.w.holding.misses(h, peer)
	}
}

// sortHolds undoes the order of maps, so that a seed replays.
func sortHolds(all []owner.Hold) {
	slices.SortStableFunc(all, func(a, b owner.Hold) int {
		return cmp.Or(cmp.Compare(a.Requester, b.Requester), cmp.Compare(a.Serial, b.Serial))
	})
}

// ImportHolds implements transfer.Store.
func (s *store) ImportHolds(p int, now int64, all []owner.Hold) {
	sortHolds(all)
	for i := range all {
		if all[i].State == owner.Doubtful && s.n.w.cfg.flaw == trustedAsks {
			all[i].State = owner.Running
		}
	}
	s.Table.ImportHolds(p, now, all)
}

// ended ends the requests of a node that leaves with what they hold, and says whether it has waited enough for
// the answers.
func (h *holder) ended() bool {
	if h == nil {
		return true
	}
	if h.leaving == 0 {
		h.leaving = h.n.w.now
	}
	for _, r := range slices.Clone(h.requests) {
		r.end(limit.AsHeld)
	}
	if h.n.w.metering != nil && h.n.w.now-h.leaving <= patience {
		return false // its last checks may still fall back; see forward.Router.AwaitAnswers
	}
	waited := h.n.w.now - h.leaving
	if h.queue.HasDoubts() && waited < int64(reports.MaxDoubtAtStop) || !h.hasReported() && waited < settleTime {
		return false
	}
	h.handOn()
	return h.handedOn || h.n.w.metering == nil || h.hasReported() || waited >= settleTime+adoptTime
}
