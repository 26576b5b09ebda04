package node

import (
	"context"
	"errors"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/rules/descriptor"
	"github.com/ringlimit/ringlimit/rules/live"
)

// CheckDescriptors answers a request of Envoy by the limits of its domain, and settles the holds that it names.
func (n *Node) CheckDescriptors(ctx context.Context, req *descriptor.Request) (descriptor.Response, error) {
	if n.gone.Load() {
		return descriptor.Response{}, forward.ErrLeft
	}
	s := n.scratch.Get().(*scratch)
	defer n.release(s)
	s.hop.begin(n.cfg.Tracer)
	if n.cfg.Tracer != nil {
		s.hop.label = n.metrics.RuleLabel
	}
	counters := &routed{node: n, scratch: s}
	resp, err := n.Rules().Domain(req.Domain).Decide(ctx, counters, req)
	if ends := req.Settlements(); len(ends) > 0 {
		if _, bad := errors.AsType[*limit.InputError](err); !bad {
			n.settleForEnvoy(ctx, ends)
		}
	}
	if err != nil {
		counters.held.Settle(0)
		return descriptor.Response{}, err
	}
	if n.namer != nil {
		resp.Hasher = n.namer
	}
	if len(counters.held) > 0 {
		resp.Hold = n.keepSteps(counters.held, resp.Longest())
	}
	for i := range resp.Statuses {
		of, is := &req.Descriptors[i], &resp.Statuses[i]
		if is.Source == limit.NoSource || of.Negative {
			continue
		}
		v := is.Verdict
		if is.Charged {
			v.Remaining = max(0, v.Remaining-is.Units(of))
		}
		n.metrics.Decided(&v, s.stripe)
		s.hop.add(&v)
		n.recordDescriptor(of, is, &v)
	}
	s.hop.end(ctx, spanName(limit.Take))
	return resp, nil
}

// routed implements descriptor.Counters for one request.
type routed struct {
	node *Node
	*scratch
	held stepHolds
}

func (r *routed) Now() int64 { return r.node.clock.Now() }

func (r *routed) Apply(ctx context.Context, charges []limit.Charge, verdicts []limit.Verdict) error {
	from := len(r.calls) // release clears those of all steps
	for i := range charges {
		r.calls = append(r.calls, owner.Call{Charge: charges[i]})
	}
	h, err := r.node.decideHolding(ctx, r.calls[from:], verdicts)
	if h != nil {
		r.held = append(r.held, &h.Hold)
	}
	return err
}

// Domain is a domain's entries as they were written, and their entity tag; false when there is none.
func (n *Node) Domain(name string) (body []byte, etag string, ok bool) {
	return n.rules.Entity(domainOf(name))
}

// PutDomain replaces a domain.
func (n *Node) PutDomain(name string, body []byte, p live.Precondition) (Written, error) {
	return n.put(domainOf(name), body, p)
}

// DeleteDomain deletes a domain.
func (n *Node) DeleteDomain(name string, p live.Precondition) (Written, error) {
	return n.delete(domainOf(name), p)
}

func domainOf(name string) rules.EntityName {
	return rules.EntityName{Kind: rules.DomainEntity, Name: name}
}
