package match

import (
	"cmp"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// applyOverrideIn returns a copy of a tier's rule with the override's fields. The error is a *[limit.SpecError].
func applyOverrideIn(o *schema.Override, tier entity, r *rule) (*algorithm.Rule, error) {
	base := &tier.limits[r.index]
	changed, err := applyOverride(o, base)
	if err != nil {
		return nil, err
	}
	// Each check would move the counter into its own rule's window, and the shorter one would erase the usage.
	if partner := tier.partnerOf(r); partner != nil && !schema.SameWindows(base, changed) {
		problem := fmt.Sprintf("cannot be overridden, because the rule shares its counter with the rule %q; give the client another tier", partner.name)
		if o.Window == "" {
			return nil, &limit.SpecError{Field: "timezone", Problem: problem}
		}
		return nil, &limit.SpecError{Field: "window", Problem: problem}
	}
	return changed, nil
}

// applyOverride returns a copy of the rule with the override's fields. The error is a *[limit.SpecError].
func applyOverride(o *schema.Override, base *algorithm.Rule) (*algorithm.Rule, error) {
	if err := checkOverride(o, base); err != nil {
		return nil, err
	}
	spec := base.Spec
	if o.Limit != nil {
		spec.Limit = *o.Limit
	}
	if o.Burst != nil {
		spec.Burst = *o.Burst
	}
	if o.Window != "" {
		spec.Window = o.Spec.Window
		spec.Calendar = o.Spec.Calendar
	}
	if o.Timezone != "" || spec.Calendar == limit.NoCalendar {
		spec.Timezone = o.Timezone
	}
	if o.Durability != "" {
		spec.Durability = o.Spec.Durability
	}
	changed, err := base.WithSpec(spec)
	if err != nil {
		return nil, err
	}
	if o.OnFailure != "" {
		changed.OnFailure = o.FailureMode
	}
	changed.Estimate = cmp.Or(o.Estimate, base.Estimate)
	return changed, customer.CopyBlockFor(changed, base)
}

// checkOverride refuses the fields that have no meaning for the rule and that a Spec would not notice.
func checkOverride(o *schema.Override, base *algorithm.Rule) *limit.SpecError {
	switch {
	case o.Burst != nil && base.Algorithm != limit.TokenBucket && base.Algorithm != limit.LeakyBucket:
		return &limit.SpecError{Field: "burst", Problem: "applies only to token_bucket and leaky_bucket; remove it"}
	case o.Burst != nil && *o.Burst == 0 && base.Algorithm == limit.TokenBucket:
		return &limit.SpecError{Field: "burst", Problem: "is 0, so the bucket could hold nothing; write limit: 0 to deny all requests"}
	case o.Estimate != 0 && (base.PerRequest || base.Algorithm == limit.Concurrency):
		return &limit.SpecError{Field: "estimate", Problem: "has no effect, because the rule counts each request as 1; remove it"}
	case o.Timezone != "" && (o.Window == "" && base.Calendar == limit.NoCalendar || o.Window != "" && o.Spec.Calendar == limit.NoCalendar):
		return &limit.SpecError{Field: "timezone", Problem: "needs a fixed_window with window: day, week, month or year"}
	}
	return nil
}

// onBillingDay returns the rule with months that start on the day. It returns other rules unchanged.
func onBillingDay(r *algorithm.Rule, day uint8) *algorithm.Rule {
	if day <= 1 || r.Calendar != limit.CalendarMonth {
		return r
	}
	spec := r.Spec
	spec.BillingDay = day
	moved, _ := r.WithSpec(spec)        // no error: any month may start on any day
	_ = customer.CopyBlockFor(moved, r) // no error: it does not depend on the day
	return moved
}
