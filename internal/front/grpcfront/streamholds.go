package grpcfront

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// settleAll answers the settles of the frame. The reader of the stream calls it, so that no
// later call overtakes them. They wait for nobody, and count even if they are overdue.
func (f *frame) settleAll() {
	for i, left := 0, f.settles; left > 0; i++ {
		if !f.calls[i].Settle {
			continue
		}
		left--
		s, err := wire.ReadStreamSettle(f.calls[i].Body)
		if err == nil && s.Number != 0 {
			err = f.stream.session.settle(&s)
		}
		f.reply(i, &limit.Verdict{Allowed: true}, err)
	}
}

// withdrawHolding takes those checks with terms out of f.checks of which a rule holds. The
// others are decided together, as plain checks are: middleware sends terms with every request.
func (f *frame) withdrawHolding() {
	f.sorted, f.kept = 0, 0
	f.stream.server.cfg.Checker.EachLimits(f.checks, f.onLimits)
	f.checks, f.indexOf = f.checks[:f.kept], f.indexOf[:f.kept]
}

func (f *frame) handleLimits(limits []*algorithm.Rule) {
	f.sortNext(slices.ContainsFunc(limits, (*algorithm.Rule).Holds))
}

// sortNext withdraws the next of f.checks, or has it close up to those that are kept.
func (f *frame) sortNext(holds bool) {
	req, call := &f.checks[f.sorted], f.indexOf[f.sorted]
	f.sorted++
	if req.AsRuled && (holds || req.Resume) {
		f.reserveAside(call)
		return
	}
	f.checks[f.kept], f.indexOf[f.kept] = *req, call
	f.kept++
}

// reserveAside leaves a call to a worker of its own.
func (f *frame) reserveAside(call int) {
	f.shared = true
	f.stream.workers.addOne(task{f, call})
}

// decideReserve decides one of the calls that may hold something. A worker calls it.
func (f *frame) decideReserve(call int) {
	if v, held, err := f.reserveCall(&f.calls[call]); held.Number == 0 {
		f.reply(call, &v, err)
	} else {
		f.stream.replies.add(f, call, &v, held)
	}
	f.stream.replies.sendIfComplete(f)
}

func (f *frame) reserveCall(call *wire.Call) (v limit.Verdict, _ wire.Held, err error) {
	s := f.stream
	var c wire.Check
	number, err := f.readReserve(call, &c)
	if err != nil {
		return v, wire.Held{}, err
	}
	h, v, err := s.server.cfg.Checker.Reserve(f.context(), c.Request)
	if h == nil {
		return v, wire.Held{}, err
	}
	s.session.keep(number, h)
	main := mainHold(&v)
	v.Owner = main.Owner
	return v, wire.Held{Number: number, AtOwner: main.Source == limit.SourceOwner}, nil
}

func (f *frame) readReserve(call *wire.Call, c *wire.Check) (number uint64, err error) {
	if f.overdue() {
		return 0, context.DeadlineExceeded
	}
	if err = f.stream.readCheck(call.Body, c); err != nil {
		return 0, err
	}
	if number, err = wire.ReadTerms(call, &c.Request); err == nil && f.stream.session.has(number) {
		err = &limit.InputError{Field: "terms.number", Problem: "belongs to a hold that is not settled yet; each hold on a stream needs its own number"}
	}
	return number, err
}

// mainHold is the limit whose owner a client should keep away from: the first concurrency
// limit, or else the first that is held. The one that binds would change from call to call.
func mainHold(v *limit.Verdict) *limit.Verdict {
	limits := v.Limits()
	i := slices.IndexFunc(limits, func(l limit.Verdict) bool { return l.Held > 0 && l.Rule.Algorithm == limit.Concurrency })
	if i < 0 {
		i = slices.IndexFunc(limits, func(l limit.Verdict) bool { return l.Held > 0 })
	}
	if i < 0 {
		return v
	}
	return &limits[i]
}
