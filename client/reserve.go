package client

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"

	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// Reserve is like [Client.Check], for a request that occupies a slot of a concurrency limit or whose
// cost is known only afterwards. Each limit holds req.Cost, or an estimate if req.Cost is zero, until
// you settle the Hold with the actual cost; see docs/reference/holds.md.
//
//	hold, verdict, err := c.Reserve(ctx, limit.Request{Key: "cust_42", Cost: 4200})
//	defer hold.Settle(0) // only the first call has an effect
//	…
//	hold.Settle(812)
//
// The Hold is nil if the request is denied or holds nothing. It is safe to settle a nil Hold. A Hold
// needs no renewal and survives the failure of its node. An unsettled Hold ends when the client is
// closed, or 5 to 6 seconds after this process exits.
//
// Reserve returns the same errors as Check, and holds nothing after an error.
func (c *Client) Reserve(ctx context.Context, req limit.Request) (*limit.Hold, limit.Verdict, error) {
	hold, v, err := c.reserve(ctx, req)
	v, err = c.allowUnanswered(ctx, &req, v, err)
	return hold, v, err
}

func (c *Client) reserve(ctx context.Context, req limit.Request) (_ *limit.Hold, v limit.Verdict, err error) {
	c.awaitThaw(ctx)
	if err := cmp.Or(prepare(&req), ctx.Err()); err != nil {
		return nil, v, err
	}
	began := c.now()
	deadline, number := c.deadlineFrom(ctx, began), c.holds.nextNumber()
	if err := c.holds.awaitStray(ctx, req.Key); err != nil {
		return nil, v, err
	}
	for range len(c.nodes) + 1 { // as in call
		n := c.holderOf(&req)
		if n == nil || c.givesUpOn(n) {
			break
		}
		if err = n.ask(ctx, &req, kind{hold: number}, deadline, &v); err == errNotSent {
			continue
		}
		if err == nil && v.Allowed {
			if h := c.holds.claim(number, &req, &v); h != nil {
				return &h.Hold, v, nil
			}
		}
		if err == nil && !v.Allowed {
			c.denied.add(req.Key)
		}
		c.homes.learn(&req, n, &v)
		return nil, v, c.checkError(n, req.Key, began, deadline, err)
	}
	return nil, v, c.nobody()
}

// holderOf is the node to ask for a reserve. The holds of a key stay with one node, so that a
// settle is not overtaken by the next reserve. A request that may well hold nothing goes the
// way of a check until its key has held something.
func (c *Client) holderOf(req *limit.Request) *node {
	if n := c.holds.holders.of(req.Key); n != nil && n.takesHolds() {
		return n
	}
	home := c.homes.ownerOf(req)
	if !req.AsRuled {
		home = cmp.Or(c.holderBesides(func(n *node) bool { return n == home }), home)
	}
	if home != nil {
		return home
	}
	return c.pick()
}

// holderBesides is a node that takes holds, if possible not the one that owns their counter: a
// hold that both know of outlives the crash of either. It is nil if there is none.
func (c *Client) holderBesides(owns func(*node) bool) (owner *node) {
	first := rand.IntN(len(c.nodes))
	for i := range c.nodes {
		switch n := c.nodes[(first+i)%len(c.nodes)]; {
		case !n.takesHolds():
		case owns(n):
			owner = n
		default:
			return n
		}
	}
	return owner
}

// learnHolder takes note of where the next holds of a key are to go.
func (c *Client) learnHolder(key string, t *ticket) {
	at, known := t.session.node, c.holds.holders.of(key)
	if known != nil && known.takesHolds() && (known != at || !t.atOwner) {
		return
	}
	if t.atOwner {
		at = c.holderBesides(func(n *node) bool { return n == t.session.node })
	}
	c.holds.holders.set(key, at)
}

// resumption is the request that has another node hold what req holds by its verdict.
func resumption(req *limit.Request, v *limit.Verdict) limit.Request {
	again := *req
	again.Resume, again.Attributes = true, maps.Clone(req.Attributes)
	if req.Limit != nil {
		own := *req.Limit
		again.Limit = &own
	}
	if req.Cost > 0 {
		return again
	}
	limits := verdicts.Limits(v)
	var held int64 // a guess may have got less than it asked for
	for i := range limits {
		l := &limits[i]
		if l.Held == 0 || l.Rule == nil || l.Rule.Algorithm == limit.Concurrency {
			continue
		}
		// A limit holds more than the estimate if the route has a cost, which the next node applies again.
		units := min(l.Held, cmp.Or(req.Estimate, l.Rule.Estimate, limit.DefaultEstimate))
		if held != 0 && held != units {
			return again // a request has but one estimate
		}
		held = units
	}
	again.Estimate = cmp.Or(held, req.Estimate)
	return again
}
