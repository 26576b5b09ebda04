package rules

import (
	"cmp"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/limit"
)

// A rule can have a temporary override on top of a permanent one:
//
//	monthly: {limit: 2000, temporary: {limit: 9000, until: 2027-01-17}}
//
// This is read as two overrides with the same name. The temporary override comes first and has the fields of both, so
// the first override that has not ended is the one that applies.

const (
	temporaryField   = "temporary"
	temporaryExample = "{limit: 9000, until: 2027-01-17}"
)

// readOverridesOfRule reads one member of overrides, and returns one or two overrides.
func (r *reader) readOverridesOfRule(e document.Member, path string) []override {
	if problem := nameProblem(e.Key); problem != "" {
		r.report(e.At, path, "the rule's name %s", problem)
	}
	fields, ok := r.entries(e.Value, path, overrideExample)
	if !ok {
		return nil
	}
	var own []document.Member
	var nested *document.Member
	for _, f := range fields {
		switch {
		case f.Key != temporaryField:
			own = append(own, f)
		case f.Value.Kind != document.Null:
			nested = &f
		}
	}
	if nested == nil {
		return []override{r.readOverride(e, own, path)}
	}
	temporary := r.readTemporary(e.Key, *nested, document.Join(path, temporaryField))
	if len(own) == 0 {
		return []override{temporary}
	}
	permanent := r.readOverride(e, own, path)
	if !permanent.Until.IsZero() {
		r.report(e.At, document.Join(path, "until"), "cannot be combined with temporary; move it there, like temporary: %s", temporaryExample)
	}
	combined := temporary.over(permanent)
	permanent.Temporary = &temporary.overrideJSON
	return []override{combined, permanent}
}

func (r *reader) readTemporary(rule string, f document.Member, path string) override {
	before := r.found
	fields, ok := r.entries(f.Value, path, temporaryExample)
	if !ok {
		return override{name: rule}
	}
	o := r.readOverride(document.Member{Key: rule, At: f.At}, fields, path)
	if r.found == before && o.Until.IsZero() {
		r.report(f.At, document.Join(path, "until"), "is missing; say when the temporary override ends, like %s", temporaryExample)
	}
	return o
}

// over returns a temporary override with the fields that only the permanent override has.
func (o *override) over(permanent override) override {
	both := *o
	both.overPermanent = true
	if o.Limit == nil {
		both.Limit = permanent.Limit
		both.spec.Limit = permanent.spec.Limit
	}
	if o.Burst == nil {
		both.Burst = permanent.Burst
		both.spec.Burst = permanent.spec.Burst
	}
	if o.Window == "" {
		both.Window = permanent.Window
		both.spec.Window = permanent.spec.Window
		both.spec.Calendar = permanent.spec.Calendar
	}
	if o.Window == "" || o.spec.Calendar != limit.NoCalendar {
		both.Timezone = cmp.Or(o.Timezone, permanent.Timezone)
	}
	if o.OnFailure == "" {
		both.OnFailure = permanent.OnFailure
		both.onFailure = permanent.onFailure
	}
	if o.Durability == "" {
		both.Durability = permanent.Durability
		both.spec.Durability = permanent.spec.Durability
	}
	both.Estimate = cmp.Or(o.Estimate, permanent.Estimate)
	return both
}
