package node

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// Check charges the limits that match req, all or none, unless req.Peek is set.
func (n *Node) Check(ctx context.Context, req limit.Request) (v limit.Verdict, err error) {
	if req.Holds != nil {
		req.AsRuled = true
		return req.Holds.Collect(n.Reserve(ctx, req))
	}
	err = n.decide(ctx, nil, &req, limit.Take, &v, nil)
	return v, err
}

// CheckExplained is Check and ExplainJSON by the same rules. What cannot be explained is
// not charged.
func (n *Node) CheckExplained(ctx context.Context, req limit.Request) (v limit.Verdict, explanation []byte, err error) {
	set := n.Rules()
	if explanation, err = explain(set, &req); err != nil {
		return v, nil, err
	}
	err = n.decide(ctx, set, &req, limit.Take, &v, nil)
	return v, explanation, err
}

// ExplainJSON says of each rule that could apply to req whether it does, and why not.
func (n *Node) ExplainJSON(req limit.Request) ([]byte, error) { return explain(n.Rules(), &req) }

func explain(set *rules.Set, req *limit.Request) ([]byte, error) {
	if err := req.Validate(); err != nil {
		return nil, err
	}
	x, err := set.Explain(req)
	if err != nil {
		return nil, err
	}
	return json.Marshal(x.Rules)
}

func modeOf(req *limit.Request) limit.Mode {
	if req.Peek {
		return limit.Peek
	}
	return limit.Take
}

// scratch is what one check needs while it runs. It is pooled, so that a check on one
// counter of this node allocates nothing.
type scratch struct {
	matches rules.Matches
	call    [1]owner.Call
	calls   []owner.Call    // when there are several
	limits  []limit.Verdict // of those; empty, but for its room
	verdict [1]limit.Verdict
	hop     hop
	stripe  int // of the metrics; a pool keeps what a core uses with that core

	reservation reservation
}

func (n *Node) newScratch() any { return &scratch{stripe: n.metrics.Stripe()} }

// release keeps the room of the counters' names, and lets go of what belongs to the
// caller and of rules, which may change.
func (n *Node) release(s *scratch) {
	s.verdict[0] = limit.Verdict{}
	s.call[0] = owner.Call{}
	if len(s.calls) > 0 {
		clear(s.calls)
		s.calls = s.calls[:0]
	}
	s.matches.Forget()
	n.scratch.Put(s)
}

// decide answers req into v, by set or else by the rules in force. A Take of a request
// that only peeks is a Peek. With held, the request is reserved. Request and verdict stay on the caller's stack: only the
// scratch is passed to interfaces, and so has to be on the heap.
func (n *Node) decide(ctx context.Context, set *rules.Set, req *limit.Request, mode limit.Mode, v *limit.Verdict, held **hold.Hold) error {
	if n.gone.Load() {
		return forward.ErrLeft
	}
	if err := n.namer.Check(req); err != nil {
		return err
	}
	if set == nil {
		set = n.rules.Set()
	}
	if mode == limit.Take {
		mode = modeOf(req)
	}
	if n.unnamed(req) {
		ctx = atOnce(ctx)
	}
	s := n.scratch.Get().(*scratch)
	if held != nil {
		s.reservation.begin(req)
	}
	err := n.matchAndAsk(ctx, set, req, s, mode)
	if held != nil {
		*held, s.reservation = s.reservation.hold, reservation{}
	}
	if err == nil {
		n.metrics.Decided(&s.verdict[0], s.stripe)
		*v = s.verdict[0]
	}
	n.release(s)
	return err
}

// matchAndAsk answers req into s.verdict[0].
func (n *Node) matchAndAsk(ctx context.Context, set *rules.Set, req *limit.Request, s *scratch, mode limit.Mode) error {
	if err := s.match(set, req); err != nil {
		return err
	}
	s.matches.Winners = s.reservation.withoutCharged(s.matches.Winners)
	return n.ask(ctx, s, req.Units(), mode)
}

// match finds the limits of req.
func (s *scratch) match(set *rules.Set, req *limit.Request) error {
	if err := req.Validate(); err != nil {
		return err
	}
	return set.Match(req, &s.matches)
}

// ask has the limits that were found decide.
func (n *Node) ask(ctx context.Context, s *scratch, cost int64, mode limit.Mode) (err error) {
	s.hop.begin(n.cfg.Tracer)
	switch winners := s.matches.Winners; {
	case len(winners) == 0:
		s.verdict[0] = limit.Verdict{Allowed: true}
	case len(winners) == 1 && !winners[0].Rule.Shadow:
		err = n.askOne(ctx, s, &winners[0], cost, mode)
	default:
		err = n.askSeveral(ctx, s, cost, mode)
	}
	s.hop.end(ctx, spanName(mode))
	return err
}

func (n *Node) askOne(ctx context.Context, s *scratch, w *rules.Winner, cost int64, mode limit.Mode) error {
	if w.Missing != "" {
		s.verdict[0] = lacking(w)
		n.recordLacking(w, mode, &s.verdict[0])
		return nil
	}
	var err error
	if n.setCharge(s, &s.call[0].Charge, w, cost, mode); s.call[0].Hold.Kind == limit.NoHold {
		err = n.router.Decide(ctx, &s.call[0], &s.verdict[0])
	} else {
		s.reservation.hold, err = n.decideHolding(ctx, s.call[:], s.verdict[:])
	}
	if err != nil {
		return err
	}
	nameWhole(&s.verdict[0])
	s.hop.add(&s.verdict[0])
	n.record(w.Counter, mode, &s.verdict[0])
	return nil
}

// askSeveral asks several limits, or one in shadow. A request that lacks what one of them
// counts by is refused, and the others are only looked at.
func (n *Node) askSeveral(ctx context.Context, s *scratch, cost int64, mode limit.Mode) error {
	winners, refused := s.matches.Winners, false
	for i := range winners {
		if w := &winners[i]; w.Missing == "" {
			s.calls = append(s.calls, owner.Call{})
			n.setCharge(s, &s.calls[len(s.calls)-1].Charge, w, cost, mode)
		} else {
			refused = refused || !w.Rule.Shadow
		}
	}
	limits := slices.Grow(s.limits, len(winners))[:len(winners)]
	s.limits = nil
	asked := limits[len(winners)-len(s.calls):]
	var err error
	if refused {
		for i := range s.calls {
			s.calls[i].Cost, s.calls[i].Hold = s.calls[i].Least(), limit.HoldRef{}
		}
		err = n.router.ViewAll(ctx, s.calls, asked)
	} else {
		s.reservation.hold, err = n.decideHolding(ctx, s.calls, asked)
	}
	if err != nil {
		return err
	}
	insertLacking(limits, asked, winners)
	for i := range winners {
		nameWhole(&limits[i])
		s.hop.add(&limits[i])
		if w := &winners[i]; w.Missing != "" {
			n.recordLacking(w, mode, &limits[i])
		} else if !w.Hashed {
			n.record(w.Counter, mode, &limits[i])
		}
	}
	twoNames := slices.ContainsFunc(winners, func(w rules.Winner) bool { return w.Hashed })
	if twoNames && mode == limit.Take && s.reservation.hold == nil {
		n.levelBuckets(ctx, winners, limits)
	}
	if s.verdict[0] = combine(limits, twoNames); s.verdict[0].Limits() == nil { // else it keeps them
		clear(limits)
		s.limits = limits[:0]
	}
	return nil
}

// insertLacking brings the verdicts asked for, which are the end of limits, to the
// places of their winners, and gives one to each of the others.
func insertLacking(limits, asked []limit.Verdict, winners []rules.Winner) {
	for i := range winners {
		if w := &winners[i]; w.Missing != "" {
			limits[i] = lacking(w)
		} else {
			limits[i], asked = asked[0], asked[1:]
		}
	}
}

// setCharge fills in a charge that is empty. To copy one that was just made would
// cost as much as to make three: the processor waits for what it has not stored yet.
func (n *Node) setCharge(s *scratch, c *limit.Charge, w *rules.Winner, cost int64, mode limit.Mode) {
	c.Counter, c.Rule, c.Cost, c.Mode = w.Counter, n.partOf(w.Rule), w.Rule.CostOf(cost), mode
	if s.reservation.on {
		if c.Hold.Kind, c.Cost = w.Rule.Reservation(&s.reservation.terms); mode == limit.Peek {
			c.Cost, c.Hold = c.Least(), limit.HoldRef{}
		}
	}
}

// lacking is the verdict of a limit whose counter the request does not name.
func lacking(w *rules.Winner) limit.Verdict {
	return limit.Verdict{Rule: w.Rule, Reason: limit.MissingDimension, Limit: w.Rule.Capacity()}
}

// Location says where a request's counter lives and what is left of it.
type Location struct {
	Partition int
	Owner     membership.NodeID // empty while no node serves, and when there is no counter
	Verdict   limit.Verdict     // of a peek
	Name      string            // by which the client is counted: its key, or a hash of it
	Holding   *hold.Holding     // nil: nothing of the counter is held
}

// Locate finds the owner of req's counter and asks it what is left.
func (n *Node) Locate(ctx context.Context, req limit.Request) (Location, error) {
	if n.gone.Load() {
		return Location{}, forward.ErrLeft
	}
	s := n.scratch.Get().(*scratch)
	defer n.release(s)
	if err := n.matchAndAsk(ctx, n.Rules(), &req, s, limit.Peek); err != nil {
		return Location{}, err
	}
	at := Location{Verdict: s.verdict[0], Name: n.namer.Name(&req)}
	for _, w := range s.matches.Winners {
		if w.Rule == at.Verdict.Rule && w.Missing == "" {
			at.Partition, at.Owner, _ = n.router.Locate(w.Counter)
			if at.Verdict.InUse > 0 {
				at.Holding = &hold.Holding{Shares: n.holds.sharesOf(ctx, at.Owner, w.Counter)}
			}
		}
	}
	return at, nil
}

// EachLimits calls each for every request, in their order, with the rules whose limits it
// has to pass, the most specific first; there are none for bad input. It asks nobody. The
// rules are valid during that call.
func (n *Node) EachLimits(reqs []limit.Request, each func(limits []*limit.Rule)) {
	s := n.scratch.Get().(*scratch)
	defer n.release(s)
	set, limits := n.Rules(), []*limit.Rule(nil)
	for i := range reqs {
		limits = limits[:0]
		if s.match(set, &reqs[i]) == nil {
			for k := range s.matches.Winners {
				limits = append(limits, s.matches.Winners[k].Rule)
			}
		}
		each(limits)
	}
}
