package rules

import (
	"maps"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// Override lists the fields of a tier's rule that differ for one client or account. A field with the zero value
// keeps the tier's value. See [Entry.WithOverride].
type Override struct {
	Limit    int64
	Window   time.Duration
	Calendar limit.Calendar // an alternative to Window
	Timezone string
	Burst    int64
	Estimate int64

	OnFailure  *limit.OnFailure
	Durability *limit.Durability

	Until time.Time // when the override ends; the zero Time means never

	// Temporary changes fields of a permanent override until its own Until, which is required. The permanent
	// override then applies again.
	Temporary *Override
}

// WithOverride returns a copy of a client's or account's entry that changes some fields of the tier's rule with the
// given name. The client keeps the rule's counter, and the tier's other rules still apply.
func (e Entry) WithOverride(rule string, o Override) Entry {
	overrides := object{}
	maps.Copy(overrides, e.overrides)
	overrides[rule] = o.fields()
	e.overrides = overrides
	return e
}

// WithBillingDay returns a copy of a client's or account's entry whose monthly windows start on the given day, from
// 1 to 31. In a month that is too short, they start on the last day.
func (e Entry) WithBillingDay(day int) Entry {
	e.billingDay = &day
	return e
}

func (o *Override) fields() object {
	r := Rule{Limit: o.Limit, Window: o.Window, Calendar: o.Calendar, Timezone: o.Timezone, Burst: o.Burst, Estimate: o.Estimate}
	fields := r.fields()
	delete(fields, "name")
	if o.Limit == 0 {
		delete(fields, "limit")
	}
	if o.OnFailure != nil {
		fields["on_failure"] = o.OnFailure.String()
	}
	if o.Durability != nil {
		fields["durability"] = o.Durability.String()
	}
	if !o.Until.IsZero() {
		fields["until"] = o.Until
	}
	if o.Temporary != nil {
		fields[schema.TemporaryField] = o.Temporary.fields()
	}
	return fields
}
