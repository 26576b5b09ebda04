package sim

import (
	"errors"

	"github.com/ringlimit/ringlimit/forward/fallback"
	"github.com/ringlimit/ringlimit/forward/fallback/sharers"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// correctEvery is how often a gateway tries to finish the corrections of a check, as in package forward.
const correctEvery = 10 * ms

// A gateway gives the real fallback.Decider of one process its clock and network. It implements fallback.Cluster.
type gateway struct {
	n       *node
	decider *fallback.Decider
	shares  *owner.Table

	members      sharers.Count
	rings        fallback.History
	redirectedAt map[int]int64 // by partition
}

// newGateway is called when the node's table and holder exist.
func newGateway(n *node) *gateway {
	g := &gateway{n: n, redirectedAt: map[int]int64{}}
	g.shares = owner.NewTable(owner.Config{Partitions: 1, Now: n.clock, NoCopies: true})
	g.shares.SetPhase(0, owner.Holding)
	cfg := fallback.Config{Cluster: g, Known: n.table, Copies: n.table, Shares: g.shares, Refunds: noRefunds{}, Capacity: 1_000_000, Denials: 256}
	if n.holder != nil {
		cfg.Reports = meteredReports{n.holder}
		cfg.Refunds = meteredReports{n.holder}
	}
	g.decider = fallback.New(cfg)
	return g
}

// noRefunds is for runs without meters, whose oracle only bounds what is allowed.
type noRefunds struct{}

func (noRefunds) Refund(int64, int64, *owner.Call, func() (hold.RefundKind, bool)) {}

func (g *gateway) Self() membership.NodeID { return g.n.core.Self().ID }
func (g *gateway) Rings() fallback.History { return g.rings.With(g.n.core.Ring(), g.n.clock()) }

func (g *gateway) Sharers() int {
	members := 0
	for _, s := range g.n.sightings {
		if !s.dead {
			members++
		}
	}
	return max(1, members, g.members.At(g.n.clock()), len(g.n.core.Ring().Nodes()))
}

func (g *gateway) IsRedirected(now int64, partition int) bool {
	at, ok := g.redirectedAt[partition]
	return ok && now-at < int64(fallback.TakeoverTime)
}

func (g *gateway) Tell(_ int64, to membership.NodeID, correction *owner.Call) {
	g.sendLook(to, *correction, func(*limit.Verdict, error) {})
}

var errUnreachable = errors.New("the node cannot be reached")

// sendLook has another node answer a look or a correction. Looks take time only in a run with Config.Exact. The other
// oracles bound what a gateway does if it can reach a copy, so its looks must not be lost.
func (g *gateway) sendLook(to membership.NodeID, look owner.Call, answer func(*limit.Verdict, error)) {
	n, w := g.n, g.n.w
	other := w.node(to)
	if w.cfg.flaw == idleTallies && look.Step == owner.TallyTake {
		look.Step = owner.TallyPeek
	}
	var v limit.Verdict
	switch {
	case w.cfg.Exact:
		w.carry(n, other, call, func() {
			err := other.table.Decide(other.clock(), &look, &v)
			w.carry(other, n, call, func() { answer(&v, err) }, nil)
		}, nil)
	case other != nil && n.canAsk(other):
		err := other.table.Decide(other.clock(), &look, &v)
		answer(&v, err)
	default:
		answer(nil, errUnreachable)
	}
}

func (n *node) canAsk(other *node) bool { return n == other || n.w.touch(n, other) }

// inquire asks the copies about a check that is late.
func (g *gateway) inquire(c *check) {
	delay := fallback.Delay{Owner: c.ownerState(), MayAsk: true, FromOverload: func() bool { return false }}
	inquiry, probes := g.decider.Inquire(g.n.clock(), &c.call, delay)
	c.inquiry = inquiry
	for _, p := range probes {
		g.sendLook(p.Node, p.Look(), p.Answer)
	}
}

func (c *check) ownerState() fallback.OwnerState {
	switch {
	case c.toldCounted && c.decidedBy == c.from:
		return fallback.CountedHere
	case c.away:
		return fallback.Awaited
	case c.unowned:
		return fallback.Unowned
	}
	return fallback.Uncounted
}

// note takes an owner's verdict that has come in time.
func (g *gateway) note(c *check) {
	switch {
	case c.verdict.Allowed:
		g.decider.NoteAllowed(c.began, &c.call, &c.verdict)
	case c.decidedBy == g.n:
		g.decider.NoteOwnDenial(c.began, g.n.clock, &c.call, &c.verdict)
	default:
		g.decider.NoteDenied(c.began, g.n.clock(), &c.call, &c.verdict)
	}
}

// finish decides a request whose checks have all been answered or have timed out. It returns a verdict for each check.
func (g *gateway) finish(checks []*check) []owner.Result {
	request := fallback.Request{
		Began:   checks[0].began,
		Failure: func(k int) fallback.Failure { return fallback.Failure{Inquiry: checks[k].inquiry} },
	}
	for _, c := range checks {
		request.Calls = append(request.Calls, c.call)
		request.Results = append(request.Results, c.result())
	}
	g.decider.Finish(g.n.clock(), &request)
	for _, c := range checks {
		g.correct(c.inquiry)
	}
	return request.Results
}

func (g *gateway) correct(q *fallback.Inquiry) {
	if q != nil && !q.Correct(g.n.clock()) {
		g.n.later(correctEvery, func() { g.correct(q) })
	}
}
