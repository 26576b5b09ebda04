package algorithm

import (
	"crypto/sha256"
	"encoding/binary"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// RuleID identifies the content of a Spec. It is the same on all nodes.
type RuleID uint64

// Rule is a [limit.Rule] with the methods that count. It must not be modified once it is shared, and is then safe for
// concurrent use.
type Rule limit.Rule

// RuleOf returns the rule of a verdict, with its methods.
func RuleOf(r *limit.Rule) *Rule { return (*Rule)(r) }

// Public returns r for a verdict.
func (r *Rule) Public() *limit.Rule { return (*limit.Rule)(r) }

// FullName is [limit.Rule.FullName].
func (r *Rule) FullName() string { return r.Public().FullName() }

// compiledRule is what [NewRule] derives from a Spec. Copies of a Rule share it.
type compiledRule struct {
	id        RuleID
	wholeID   RuleID
	capacity  int64
	strategy  strategy
	leaseTick time.Duration
	whole     *Rule // see Whole; nil: the rule itself

	compatible     *Rule // see Compatible; nil: the rule itself
	withoutNominal *Rule // see WithoutNominal; nil: the rule itself
	block          *Rule // see Block
	isBlock        bool
}

func (r *Rule) compiled() *compiledRule {
	if c, ok := r.Compiled.(*compiledRule); ok {
		return c
	}
	return new(compiledRule) // r has only a name
}

// strategy is an algorithm with its parameters. The costs that it gets are from 1 to the rule's
// capacity. Time never goes back: a time before the last change of the state counts as the time
// of that change.
type strategy interface {
	// peek reports how take would decide; every algorithm has that method too. What remains
	// does not include the cost.
	peek(s State, now, cost int64) limit.Verdict
	// inspect reports what remains, for any cost.
	inspect(s State, now int64) limit.Verdict
	// refund gives back what was taken age ago, if it is still used.
	refund(s State, now, cost, age int64) State
	// freshAt returns when the state will be equal to a fresh one.
	freshAt(s State) int64
	// until returns how long it takes until at most room is used. More than that is used now.
	until(s State, now, room int64) time.Duration
	// carry converts s, which was counted by from, to this algorithm's parameters. Both have
	// the same type, or both have a sliding window.
	carry(from strategy, s State, now int64) State
	shipper
	spender
}

// NewRule validates and compiles a Spec. The error is a *[limit.SpecError]. The caller may set the other
// fields, such as Name and Tier, before it shares the Rule.
func NewRule(spec limit.Spec) (*Rule, error) {
	spec = normalizedSpec(spec)
	if err := validateSpec(spec); err != nil {
		return nil, err
	}
	own, whole := ownPart(spec), spec
	own.Scope = spec.Scope // a global sliding counter merges differently
	c := &compiledRule{id: idOf(spec), capacity: capacityOf(own), strategy: compile(own)}
	r := &Rule{Spec: spec, Compiled: c}
	if whole.Elsewhere, c.wholeID = (limit.Part{}), c.id; whole != spec {
		c.wholeID = idOf(whole)
	}
	c.leaseTick = r.compileLeaseTick()
	if spec.Nominal != (limit.Nominal{}) && spec.Limit == limit.MaxLimit { // a raise is never that high
		spec.Nominal = limit.Nominal{}
		c.withoutNominal, _ = NewRule(spec) // no error: Nominal is not validated
		c.compatible = c.withoutNominal.Compatible()
		return r, nil
	}
	if known := compatibleSpec(spec); known != spec {
		c.compatible, _ = NewRule(known) // no error: the other fields do not depend on those left out
	}
	return r, nil
}

func idOf(s limit.Spec) RuleID {
	hash := sha256.Sum256(EncodeSpec(s))
	return RuleID(binary.BigEndian.Uint64(hash[:]))
}

// withSpec returns a rule with r's names and settings for a part of its Spec.
func (r *Rule) withSpec(spec limit.Spec) *Rule {
	part, err := r.WithSpec(spec)
	if err != nil {
		panic("algorithm: a part of a valid rule is invalid: " + err.Error())
	}
	return part
}

// WithSpec is like [NewRule], but copies the names and settings of r.
func (r *Rule) WithSpec(spec limit.Spec) (*Rule, error) {
	part, err := NewRule(spec)
	if err != nil {
		return nil, err
	}
	part.Name, part.Tier, part.OnFailure, part.Jitter, part.Shadow, part.Quiet = r.Name, r.Tier, r.OnFailure, r.Jitter, r.Shadow, r.Quiet
	part.PerRequest, part.PerAddress, part.Estimate = r.PerRequest, r.PerAddress, r.Estimate
	part.shareZone(r)
	return part, nil
}

// shareZone makes a new rule use the time zone that from has loaded, if both have the same one. A zone
// takes kilobytes, and each client with an override has its own Rule.
func (r *Rule) shareZone(from *Rule) {
	if r == nil || r.Calendar == limit.NoCalendar || from.Calendar == limit.NoCalendar || r.Timezone != from.Timezone {
		return
	}
	r.compiled().strategy.(*fixedWindow).zone = from.compiled().strategy.(*fixedWindow).zone
	r.compiled().compatible.shareZone(from)
	r.compiled().withoutNominal.shareZone(from)
}

// Stored returns the rule under which a counter of r is kept, sent and saved. That is r itself, unless it has
// [limit.DurabilityAsync]. Not waiting is a choice of each call, so such a counter is an ordinary one with
// [limit.DurabilityAuto]. Both rules have the same ID.
func (r *Rule) Stored() *Rule {
	if r.Durability != limit.DurabilityAsync {
		return r
	}
	stored := *r
	stored.Durability = limit.DurabilityAuto
	return &stored
}

// compile requires a checked Spec.
func compile(s limit.Spec) strategy {
	switch s.Algorithm {
	case limit.FixedWindow:
		return newFixedWindow(s)
	case limit.SlidingWindow, limit.SlidingWindowLog:
		return &slidingLog{limit: s.Limit, window: int64(s.Window), short: s.Algorithm == limit.SlidingWindow}
	case limit.SlidingWindowCounter:
		return &slidingCounter{limit: s.Limit, window: int64(s.Window), global: s.Scope == limit.ScopeGlobal}
	case limit.Concurrency:
		return concurrency{s.Limit}
	}
	return newBucket(s)
}

// capacityOf returns the most units that can be taken at once.
func capacityOf(s limit.Spec) int64 {
	switch {
	case s.Limit == 0:
		return 0
	case s.Algorithm == limit.LeakyBucket:
		return 1 + s.Burst
	case s.Algorithm == limit.TokenBucket && s.Burst != 0:
		return s.Burst
	}
	return s.Limit
}

// ID returns the ID of the rule's Spec: the first bytes of the SHA-256 of its JSON form. Fields
// outside the Spec, such as Name and OnFailure, do not affect it.
func (r *Rule) ID() RuleID { return r.compiled().id }

// Capacity returns the maximum number of units that can be taken at once: the burst of a token_bucket,
// the queue length of a leaky_bucket plus one, or otherwise the limit.
func (r *Rule) Capacity() int64 { return r.compiled().capacity }

// WindowSeconds returns the length of the window that contains now, in whole seconds. It returns 0 for
// a window shorter than a second.
func (r *Rule) WindowSeconds(now int64) int64 {
	if f, ok := r.compiled().strategy.(*fixedWindow); ok && r.Calendar != limit.NoCalendar {
		start, end := f.windowAt(now)
		return (end - start) / int64(time.Second)
	}
	return int64(r.Window / time.Second)
}

// WindowLeft returns the time until the current window ends. It returns false if the rule is not a
// fixed_window, or if each counter's window starts at its first request.
func (r *Rule) WindowLeft(now int64) (left time.Duration, fixed bool) {
	f, fixed := r.compiled().strategy.(*fixedWindow)
	if !fixed || f.unaligned {
		return 0, false
	}
	_, end := f.windowAt(now)
	return time.Duration(end - now), true
}

// Take charges the counter if the cost fits, and otherwise returns s unchanged. A cost above the
// capacity never fits, and its verdict has no RetryAfter. A cost below 1 is denied, because it would
// create quota.
func (r *Rule) Take(s State, now, cost int64) (State, limit.Verdict) {
	var v limit.Verdict
	r.Apply(&Charge{Mode: Take, Cost: cost}, &s, &v, now)
	return s, v
}

// Peek reports how Take would decide, without taking anything. Remaining is what could be taken
// now.
func (r *Rule) Peek(s State, now, cost int64) (v limit.Verdict) {
	r.Apply(&Charge{Mode: Peek, Cost: cost}, &s, &v, now)
	return v
}

// Refund returns units that an earlier Take charged and the request did not use. It never refunds more
// than is currently used, so charges from a past window are not refunded. The verdict always has
// Allowed set.
func (r *Rule) Refund(s State, now, cost int64) (State, limit.Verdict) {
	var v limit.Verdict
	r.Apply(&Charge{Mode: Refund, Cost: cost}, &s, &v, now)
	return s, v
}

// Apply performs Take, Peek or Refund in place. It is faster than those methods, because copying State
// and Verdict costs more than the decision. It uses the charge's Mode, Cost, Age and Window, but applies r
// instead of the charge's Rule.
func (r *Rule) Apply(c *Charge, s *State, v *limit.Verdict, now int64) {
	*v = limit.Verdict{}
	fits := uint64(c.Cost-1) < uint64(r.compiled().capacity)
	switch {
	case c.Mode == Refund:
		r.refund(c, s, v, now)
	case !fits:
		*v = r.compiled().strategy.inspect(*s, now)
		v.Reason = limit.CostExceedsLimit
	case c.Mode == Peek:
		*v = r.compiled().strategy.peek(*s, now, c.Cost)
	default:
		if c.Window > 0 {
			*s = r.Open(*s, now, c.Window)
		}
		r.take(s, v, now, c.Cost)
	}
}

// take calls the algorithm by its type. Through an interface, the compiler could not keep s and
// v on the caller's stack.
func (r *Rule) take(s *State, v *limit.Verdict, now, cost int64) {
	switch j := r.compiled().strategy.(type) {
	case *bucket:
		j.take(s, v, now, cost)
	case *fixedWindow:
		j.take(s, v, now, cost)
	case *slidingCounter:
		j.take(s, v, now, cost)
	case *slidingLog:
		j.take(s, v, now, cost)
	case concurrency:
		*v = j.peek(*s, now, cost)
	}
}

func (r *Rule) refund(c *Charge, s *State, v *limit.Verdict, now int64) {
	if c.Cost > 0 {
		*s = r.compiled().strategy.refund(*s, now, c.Cost, max(0, int64(c.Age)))
	}
	*v = r.compiled().strategy.inspect(*s, now)
	v.Allowed = true
}

// FreshAt returns the Unix time in nanoseconds at which s becomes equivalent to the zero State and may
// be dropped.
func (r *Rule) FreshAt(s State) int64 { return r.compiled().strategy.freshAt(s) }

// Carry converts a state that was counted under the rule from, so that r can continue with it. Used
// quota stays used as far as r can represent it; for example, a bucket cannot be emptier than empty.
// If the algorithms differ, the counter starts at zero, unless both have a sliding window.
func (r *Rule) Carry(from *Rule, s State, now int64) State {
	switch {
	case r.compiled().id == from.compiled().id:
		return s
	case !r.sharesUsageWith(from):
		return State{}
	}
	return r.compiled().strategy.carry(from.compiled().strategy, s, now)
}

// ApplyCarried is like Apply, for a counter whose state still belongs to the rule from. It decides by
// r, and reports whether it converted s to a state of r.
//
// It converts s only when r allows a request, because a smaller rule cannot represent all the usage
// under a larger rule. If denials also converted s, the larger rule would forget charges, and nodes
// that briefly have different versions of a rule would allow unlimited requests. Until the conversion,
// the counter continues under from, and RetryAfter is computed accordingly. A peek never changes s.
// For the exception, see [Rule.ForgetsSooner].
func (r *Rule) ApplyCarried(from *Rule, c *Charge, s *State, v *limit.Verdict, now int64) (carried bool) {
	if c.Window > 0 && BothStartAtFirstRequest(r, from) {
		return r.applyKeepingEnd(from, c, s, v, now)
	}
	if c.Mode == Refund {
		from.Apply(c, s, v, now)
		*v = r.compiled().strategy.inspect(r.Carry(from, *s, now), now)
		v.Allowed = true
		return false
	}
	next := r.Carry(from, *s, now)
	r.Apply(c, &next, v, now)
	if v.RetryAfter > 0 {
		reset := r.waitUnder(from, *s, now, r.compiled().capacity, v.ResetAfter)
		v.RetryAfter = r.waitUnder(from, *s, now, c.Cost, v.RetryAfter)
		v.ResetAfter = max(reset, v.RetryAfter)
	}
	if c.Mode != Take || !v.Allowed {
		return false
	}
	*s = next
	return true
}

// ForgetsSooner reports whether r continues the usage of from, and forgets it sooner. The caller then has to Carry the
// state at the first request, even if r denies that request. The client would otherwise wait as long as under from.
func (r *Rule) ForgetsSooner(from *Rule) bool {
	return r.sharesUsageWith(from) && r.Limit > 0 && r.Cycle() < from.Cycle()
}

// waitUnder returns how long a request that r refuses has to wait while s stays a state of
// from. own is how long it would be under r. A stamp of a log is gone as soon as it has expired
// under either rule.
func (r *Rule) waitUnder(from *Rule, s State, now, cost int64, own time.Duration) time.Duration {
	if !r.sharesUsageWith(from) {
		return own
	}
	log, toLog := r.compiled().strategy.(*slidingLog)
	if counter, fromCounter := from.compiled().strategy.(*slidingCounter); toLog && fromCounter {
		return log.waitUnderCounts(counter, s, now, r.compiled().capacity-cost)
	}
	room := r.compiled().capacity - cost
	if b, isBucket := r.compiled().strategy.(*bucket); isBucket {
		room = max(0, room-b.returningSurplus(from.compiled().strategy.(*bucket), &s, now))
	}
	wait := from.compiled().strategy.until(s, now, room)
	if toLog {
		return min(wait, own)
	}
	return wait
}

// Share returns one of n equal shares of the rule, for a node that has to decide alone. Together, the
// n shares allow no more than the rule in any window, except that each share of a bucket has at least
// one unit and each share of a concurrency limit has at least one slot. A share whose limit is less
// than one denies every request.
func (r *Rule) Share(n int) *Rule {
	if n <= 1 {
		return r
	}
	spec := ownPart(r.Spec)
	maxUnits := spec.Limit
	spec.Limit, spec.Burst = maxUnits/int64(n), 0
	if r.Algorithm == limit.Concurrency && maxUnits > 0 { // limits below the number of nodes are usual
		spec.Limit = max(1, spec.Limit)
	}
	if spec.Limit > 0 && (r.Algorithm == limit.TokenBucket || r.Algorithm == limit.LeakyBucket) {
		// Proportional to the limit, so that the share takes no longer to refill.
		part, _ := mulDiv(uint64(r.compiled().capacity), uint64(spec.Limit), uint64(maxUnits))
		spec.Burst = max(1, int64(part))
	}
	if r.Algorithm == limit.LeakyBucket && spec.Burst > 0 {
		spec.Burst-- // the request that is served is not in the queue
	}
	return r.withSpec(spec)
}
