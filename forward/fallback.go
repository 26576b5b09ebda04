package forward

import (
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/copies"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// DefaultFallbackCapacity is how many checks a second the fallbacks of a whole
// cluster may admit when Config does not say.
const DefaultFallbackCapacity = 10_000

// maxShares bounds how many rules' shares are kept.
const maxShares = 1 << 10

// maxUsedShares bounds how many denials by shares are remembered.
const maxUsedShares = 8 << 10

// fallback answers by on_failure if no copy of the counter decides. For on_failure: local, each of n nodes then
// allows an n-th of the limit, unless it knows that the limit is used up. Each node also has an n-th of the
// capacity, which bounds all that local allows. The shares live on between outages, because an owner that
// comes and goes must not cause a fresh share each time.
type fallback struct {
	known    Known
	usedUp   *usedUp
	table    Fallback
	capacity int64 // checks a second of the whole cluster

	// usedShares has the denials by shares that the table may forget. They say nothing about the whole limit.
	usedShares *usedUp

	mu     sync.Mutex
	n      int // what shares and bucket are made for
	shares map[limit.RuleID]*limit.Rule
	bucket *limit.Rule // this node's share of capacity
	level  limit.State // of bucket
}

func newFallback(known Known, usedUp *usedUp, table Fallback, capacity int64) *fallback {
	if capacity <= 0 {
		capacity = DefaultFallbackCapacity
	}
	return &fallback{
		known: known, usedUp: usedUp, table: table, capacity: min(capacity, limit.MaxLimit),
		usedShares: newUsedUp(maxUsedShares / usedUpFactor),
	}
}

// decide answers a Take or a Peek as one of n nodes. It may change c.
func (f *fallback) decide(now int64, c *owner.Call, n int) limit.Verdict {
	var v limit.Verdict
	switch full := c.Rule.Capacity(); c.Rule.OnFailure {
	case limit.FailAllow:
		v = limit.Verdict{Allowed: true, Limit: full, Remaining: full}
	case limit.FailDeny:
		v = limit.Verdict{Reason: limit.Unavailable, Limit: full}
	default:
		v = f.local(now, c, n)
	}
	if c.Hold.Kind == limit.Resumed && c.Mode == limit.Take { // it runs in any case, and its holder has to know
		v.Allowed, v.Reason, v.RetryAfter = true, limit.NoReason, 0
	}
	v.Source = limit.SourceFallback
	return v
}

// knownToDeny answers a call into v if this node knows that the owner would deny it.
func (f *fallback) knownToDeny(now int64, c *owner.Call, v *limit.Verdict) bool {
	return f.known.Refuses(now, c, v) || f.usedUp.denies(now, c, v)
}

func (f *fallback) local(now int64, c *owner.Call, n int) limit.Verdict {
	var v limit.Verdict
	if f.knownToDeny(now, c, &v) {
		return v
	}
	whole := c.Rule
	c.Partition, c.Rule = 0, f.share(now, whole, n)
	if err := f.decideShare(now, c, &v); err != nil { // no room to count in, so nothing can be admitted
		return limit.Verdict{Reason: limit.Unavailable, Limit: whole.Capacity()}
	}
	if v.Reason == limit.CostExceedsLimit && c.Least() <= whole.Capacity() {
		v.Reason = limit.Unavailable // only the share is too small
	}
	if v.Allowed && c.Mode == limit.Take {
		if wait := f.admit(now, n); wait > 0 {
			return f.giveBack(now, c, wait)
		}
	}
	return v
}

// decideShare answers a call whose rule is a share. If the table may forget the share, a denial is remembered
// separately, so that a flood of new keys does not give a used-up client another share.
func (f *fallback) decideShare(now int64, c *owner.Call, v *limit.Verdict) error {
	isRunning := c.Hold.Kind == limit.Resumed // the table has to count it in any case
	if !isRunning && f.usedShares.denies(now, c, v) {
		return nil
	}
	err := f.table.Decide(now, c, v)
	if err == nil && !v.Allowed && f.mayForget(c.ID) {
		f.usedShares.add(now, now, c, v)
	}
	return err
}

// forgetful is an optional interface of a [Fallback] that may drop some shares to make room for others.
type forgetful interface {
	MayForget(id owner.ID) bool
}

func (f *fallback) mayForget(id owner.ID) bool {
	table, ok := f.table.(forgetful)
	return ok && table.MayForget(id)
}

// refundInTable gives a cost back to a share, and drops the denial that local may have remembered for the share.
func (f *fallback) refundInTable(now int64, c *owner.Call, v *limit.Verdict) {
	_ = f.table.Decide(now, c, v) // a refund needs no room, so there is no error
	f.usedShares.forget(now, c.ID)
}

// shareAllows reports whether this node's share has room for a call. It charges nothing.
func (f *fallback) shareAllows(now int64, c *owner.Call, n int) bool {
	peek := owner.Call{ID: c.ID}
	peek.Charge = limit.Charge{Counter: c.Counter, Rule: f.share(now, c.Rule, n), Cost: c.Least(), Mode: limit.Peek, Window: c.Window}
	var v limit.Verdict
	err := f.decideShare(now, &peek, &v)
	return err == nil && v.Allowed
}

// withinCapacity returns the verdict of the copies, or a denial if the node's capacity is used up.
func (f *fallback) withinCapacity(now int64, c *owner.Call, v limit.Verdict, n int) limit.Verdict {
	if v.Allowed && c.Mode == limit.Take {
		wait := f.admit(now, n)
		if wait > 0 {
			v = limit.Verdict{Limit: v.Limit, Remaining: min(v.Limit, v.Remaining+c.Cost), RetryAfter: wait, ResetAfter: v.ResetAfter}
		}
	}
	v.Source = limit.SourceFallback
	return v
}

// limitShare keeps the node's share of a counter from exceeding what remains by the copies.
func (f *fallback) limitShare(now int64, c *owner.Call, remaining int64, n int) {
	copies.LimitShare(f.table, now, c, f.share(now, c.Rule, n), remaining)
}

// giveBack denies what the counter has admitted and the node has no capacity
// for.
func (f *fallback) giveBack(now int64, c *owner.Call, wait time.Duration) limit.Verdict {
	undo := *c
	if undo.Mode = limit.Refund; c.Hold.Kind != limit.NoHold {
		undo.Mode, undo.Cost = limit.Settle, 0
	}
	var v limit.Verdict
	_ = f.table.Decide(now, &undo, &v) // this needs no room, so there is no error
	v.Limit, v.Allowed, v.RetryAfter = c.Rule.Capacity(), false, wait
	return v
}

// refund undoes what decide has admitted for on_failure: local, as of taken. c is
// as decide has left it.
func (f *fallback) refund(now, taken int64, c *owner.Call) {
	c.Mode, c.Age = limit.Refund, time.Duration(now-taken)
	f.refundInTable(now, c, new(limit.Verdict))
}

// refundCapacity undoes admit.
func (f *fallback) refundCapacity(now int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.level, _ = f.bucket.Refund(f.level, now, 1)
}

// refundShare answers a Refund of a cost that on_failure has allowed.
func (f *fallback) refundShare(now int64, c owner.Call, n int) limit.Verdict {
	full := c.Rule.Capacity()
	v := limit.Verdict{Allowed: true, Limit: full, Remaining: full}
	if c.Rule.OnFailure == limit.FailLocal {
		c.Partition, c.Rule = 0, f.share(now, c.Rule, n)
		f.refundInTable(now, &c, &v)
	}
	v.Source = limit.SourceFallback
	return v
}

// settle ends a hold that decide has admitted for on_failure: local. It changes c.
func (f *fallback) settle(now int64, c *owner.Call, n int) {
	c.Partition, c.Rule = 0, f.share(now, c.Rule, n)
	_ = f.table.Decide(now, c, new(limit.Verdict)) // a Settle is never refused for lack of room
	f.usedShares.forget(now, c.ID)                 // the hold may have cost less than it reserved
}

// admit takes one check from the node's capacity, or says how long it is used
// up.
func (f *fallback) admit(now int64, n int) (wait time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.divide(now, n)
	var v limit.Verdict
	f.level, v = f.bucket.Take(f.level, now, 1)
	return v.RetryAfter
}

// share is an n-th of the rule.
func (f *fallback) share(now int64, whole *limit.Rule, n int) *limit.Rule {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.divide(now, n)
	share, ok := f.shares[whole.ID()]
	if !ok {
		if len(f.shares) == maxShares {
			clear(f.shares)
		}
		share = copies.Share(whole, n)
		f.shares[whole.ID()] = share
	}
	return share
}

// divide makes the capacity and the shares anew when the cluster's size has
// changed. What was used stays used. f.mu is held.
func (f *fallback) divide(now int64, n int) {
	if f.n == n {
		return
	}
	f.n, f.shares = n, map[limit.RuleID]*limit.Rule{}
	part := max(1, f.capacity/int64(n))
	bucket, err := limit.NewRule(limit.Spec{Algorithm: limit.TokenBucket, Limit: part, Window: time.Second})
	if err != nil {
		panic("forward: a share of the fallback's capacity is no rule: " + err.Error())
	}
	if f.bucket != nil {
		f.level = bucket.Carry(f.bucket, f.level, now)
	}
	f.bucket = bucket
}
