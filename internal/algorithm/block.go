package algorithm

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// A block is an ordinary counter beside the rule's counter: a log with room for one request, whose window
// is the block's duration. It is therefore replicated, handed off and stored like any charge.

// SetBlockFor makes the rule's first denial start a block of that duration. Call it after setting the
// other fields, and before sharing the Rule. The error is a *[limit.SpecError].
func (r *Rule) SetBlockFor(d time.Duration) error {
	switch {
	case d < limit.MinWindow || d > limit.MaxWindow:
		return &limit.SpecError{Field: "block_for", Problem: fmt.Sprintf("is %v; it must be from 1ms to 100 years (%v)", d, limit.MaxWindow)}
	case r.Algorithm == limit.Concurrency:
		return &limit.SpecError{Field: "block_for", Problem: "does not apply to concurrency, which denies only while other requests run; remove it"}
	case r.Scope == limit.ScopeGlobal:
		return &limit.SpecError{Field: "block_for", Problem: "cannot be combined with scope: global, because regions do not share blocks; remove one of them"}
	}
	spec := limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 1, Window: d, Durability: limit.DurabilitySync}
	if r.Durability == limit.DurabilityDisk {
		spec.Durability = limit.DurabilityDisk
	}
	block, err := NewRule(spec)
	if err != nil {
		return err
	}
	block.Name, block.Tier, block.OnFailure = r.Name, r.Tier, r.OnFailure
	block.Shadow = true // a block that has started already must not keep others from starting
	block.compiled().isBlock = true
	blocking := *r.compiled() // a copy, because copies of r share the original
	blocking.block = block
	blocking.leaseTick = 0 // a denial because of lent units must not start a block
	r.Compiled = &blocking
	return nil
}

// Block returns the rule of the counter that records a block, or nil if r never blocks. A client is
// blocked while that counter is used up.
func (r *Rule) Block() *Rule { return r.compiled().block }

// IsBlock reports whether r is the result of [Rule.Block].
func (r *Rule) IsBlock() bool { return r.compiled().isBlock }
