package grpcfront

import (
	"context"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// frame is a message of a client, with many calls. Its calls and requests refer to the text of
// the message, which is kept until the last of them is answered.
type frame struct {
	stream     *stream
	calls      []wire.Call
	deadline   time.Time // when the callers give up; zero: unknown
	unanswered int       // calls without a reply; guarded by replies.mu

	checks    []limit.Request
	indexOf   []int // of each of checks, its index in calls
	refunds   int
	settles   int
	asRuled   bool                                     // some of checks have terms
	shared    bool                                     // other workers decide some of its calls
	onVerdict func(i int, v *limit.Verdict, err error) // the method handleVerdict, bound once to save allocations

	sorted, kept int                            // of checks, by withdrawHolding
	onLimits     func(limits []*algorithm.Rule) // the method handleLimits
}

// framePool reuses the buffers of answered frames.
type framePool struct{ pool sync.Pool }

func (p *framePool) get(s *stream) *frame {
	f, _ := p.pool.Get().(*frame)
	if f == nil {
		f = &frame{}
		f.onVerdict, f.onLimits = f.handleVerdict, f.handleLimits
	}
	f.stream = s
	return f
}

// put may only be called when nobody uses the frame any more.
func (p *framePool) put(f *frame) {
	clear(f.calls)
	clear(f.checks)
	f.calls, f.checks, f.indexOf = f.calls[:0], f.checks[:0], f.indexOf[:0]
	f.stream, f.deadline, f.unanswered, f.refunds = nil, time.Time{}, 0, 0
	f.settles, f.asRuled = 0, false
	p.pool.Put(f)
}

// parse parses the frame. It is either valid or invalid as a whole.
func (f *frame) parse(text string) error {
	calls, timeout, err := wire.ReadCalls(text, f.calls[:0])
	if err != nil {
		return err
	}
	f.calls, f.unanswered = calls, len(calls)
	for i := range calls {
		if calls[i].Refund {
			f.refunds++
			f.shared = true
		} else if calls[i].Settle {
			f.settles++
		}
	}
	if timeout != 0 {
		f.deadline = f.stream.server.cfg.Now().Add(timeout)
	}
	return nil
}

func (f *frame) overdue() bool {
	return !f.deadline.IsZero() && f.stream.server.cfg.Now().After(f.deadline)
}

// context returns the context for the frame's checks. They must not be charged if they become overdue
// in the admission queue.
func (f *frame) context() context.Context {
	if f.deadline.IsZero() {
		return f.stream.ctx
	}
	return admission.AnswerBy(f.stream.ctx, f.deadline)
}

// decideChecks has the checks of the frame decided. A worker calls it. If the frame also
// has refunds or holds, other workers still use it, so its buffers are left to the garbage collector.
func (f *frame) decideChecks() {
	s := f.stream
	f.collectChecks()
	if f.asRuled {
		f.withdrawHolding()
	}
	if len(f.checks) > 0 {
		f.stream.server.cfg.Checker.CheckAll(f.context(), f.checks, f.onVerdict)
	}
	s.replies.sendIfComplete(f)
	if !f.shared {
		s.server.frames.put(f)
	}
}

// collectChecks collects the checks to be decided. It answers invalid and overdue ones at once;
// they are not charged.
func (f *frame) collectChecks() {
	overdue := f.overdue()
	for i := range f.calls {
		call := &f.calls[i]
		if call.Refund || call.Settle {
			continue
		}
		if call.Reserve {
			f.reserveAside(i)
			continue
		}
		var c wire.Check
		err := context.DeadlineExceeded
		if !overdue {
			err = f.stream.readCheck(call.Body, &c)
		}
		if err == nil && call.Terms != "" {
			_, err = wire.ReadTerms(call, &c.Request)
			f.asRuled = true
		}
		if err != nil {
			f.reply(i, nil, err)
			continue
		}
		f.checks, f.indexOf = append(f.checks, c.Request), append(f.indexOf, i)
	}
}

func (f *frame) handleVerdict(i int, v *limit.Verdict, err error) { f.reply(f.indexOf[i], v, err) }

// reply answers a call. It does not wait until the client reads, because the calling goroutine
// may have other checks to decide.
func (f *frame) reply(call int, v *limit.Verdict, err error) {
	if err != nil {
		f.stream.replies.addError(f, call, f.stream.server.failure(err))
		return
	}
	f.stream.replies.add(f, call, v, wire.Held{})
}

// decideRefund gives one of the refunds of the frame. A worker calls it.
func (f *frame) decideRefund(call int) {
	v, err := f.refundCall(&f.calls[call])
	f.reply(call, &v, err)
	f.stream.replies.sendIfComplete(f)
}

func (f *frame) refundCall(call *wire.Call) (v limit.Verdict, err error) {
	var c wire.Check
	if f.overdue() {
		return v, context.DeadlineExceeded
	}
	if f.stream.permit.noRefunds != nil {
		return v, f.stream.permit.noRefunds
	}
	if err = f.stream.server.readRefund(call.Body, &c); err != nil {
		return v, err
	}
	if call.Partial && c.Only == nil {
		return v, &limit.InputError{Field: "only", Problem: "is empty; it must name the limits that get the refund"}
	}
	return f.stream.server.refundRequest(f.stream.ctx, &c)
}
