package rules

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/sorting"
	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/limit"
)

// override changes some fields of a tier's rule for one client or account.
type override struct {
	name      string // of the rule
	at        document.Position
	ofAccount bool
	overrideJSON

	overPermanent bool // the override is temporary, and the rule has a permanent override too

	// The values of the fields that overrideJSON has as text.
	spec      limit.Spec
	onFailure limit.OnFailure
}

// overrideJSON is an override in its canonical form. A field that is absent keeps the tier's value.
type overrideJSON struct {
	Limit      *int64 `json:"limit,omitempty"`
	Window     string `json:"window,omitempty"`
	Timezone   string `json:"timezone,omitempty"`
	Burst      *int64 `json:"burst,omitempty"`
	Estimate   int64  `json:"estimate,omitempty"`
	OnFailure  string `json:"on_failure,omitempty"`
	Durability string `json:"durability,omitempty"`

	Until time.Time `json:"until,omitzero"` // when the override ends; the zero Time means never

	Temporary *overrideJSON `json:"temporary,omitempty"` // only in a permanent override; package level expects it last
}

// overridable lists the fields of a rule that overrideJSON has. Other fields name the counter or decide which rules apply.
var overridable = []string{"limit", "window", "timezone", "burst", "estimate", "on_failure", "durability"}

const overrideExample = "{limit: 5000}"

func (r *reader) readBillingDay(ed *entityDraft, v *document.Value, path string) {
	day, ok := v.AsInt()
	switch {
	case !ok:
		r.report(v.At, path, "is %s; it must be a day of the month in plain digits, like 17", v.Describe())
	case day < 1 || day > limit.MaxBillingDay:
		r.report(v.At, path, "is %d; it must be a day of the month, from 1 to %d", day, limit.MaxBillingDay)
	}
	ed.billingDay = uint8(day)
}

func (r *reader) readOverrides(ed *entityDraft, v *document.Value, path string) {
	entries, _ := r.entries(v, path, "{monthly: "+overrideExample+"}")
	if i := slices.IndexFunc(entries, r.isOverrideField); i >= 0 {
		r.report(entries[i].At, path, "the rule's name is missing; put the fields under the name of the tier's rule, like {monthly: %s}", overrideExample)
		return
	}
	for _, e := range r.atMost(entries, MaxRules, "overrides") {
		for _, o := range r.readOverridesOfRule(e, document.Join(path, e.Key)) {
			o.ofAccount = ed.name.Kind == AccountEntity
			ed.overrides = append(ed.overrides, o)
		}
	}
	sorting.Stable(ed.overrides, func(a, b override) int { return cmp.Compare(a.name, b.name) })
}

// isOverrideField reports whether a member of overrides is a field of an override, rather than a rule that is named like a field.
func (r *reader) isOverrideField(e document.Member) bool {
	_, known := r.fieldOf(e.Key)
	return (known || e.Key == "until") && e.Value.Kind != document.Mapping
}

func (r *reader) readOverride(e document.Member, fields []document.Member, path string) override {
	d := &ruleDraft{reader: r, path: path, start: e.At, at: map[string]document.Position{}, empty: map[string]document.Position{}}
	before := r.found
	var until time.Time
	for _, f := range fields {
		_, known := r.fieldOf(f.Key)
		switch {
		case f.Key == "until" && (f.Value.Kind == document.Null || f.Value.IsBlank()):
		case f.Key == "until":
			until = r.readTime(f.Value, document.Join(path, f.Key))
		case slices.Contains(overridable, f.Key), known && f.Key == windowSeconds:
			d.setField(f)
		case known:
			r.report(f.At, document.Join(path, f.Key), "cannot be overridden; override only %s, or give the client another tier", strings.Join(overridable, ", "))
		default:
			r.reportUnknown(f, path, "expected one of: "+strings.Join(overridable, ", ")+", until, temporary")
		}
	}
	switch {
	case r.found > before:
	case len(d.at) == 0:
		d.report(e.At, path, "is empty; give the fields to change, like %s", overrideExample)
	case d.given("window") && d.given(windowSeconds):
		d.refuse(windowSeconds, "is an alternative to window; remove one of them")
	}
	o := d.override(e)
	o.Until = until
	return o
}

// override returns the fields of the draft that are given.
func (d *ruleDraft) override(e document.Member) override {
	o := override{name: e.Key, at: e.At, spec: d.spec, onFailure: d.onFailure}
	o.overrideJSON = overrideJSON{Window: d.window, Timezone: d.spec.Timezone, Estimate: d.estimate}
	if d.given("limit") {
		o.Limit = new(d.spec.Limit)
	}
	if d.given("burst") {
		o.Burst = new(d.spec.Burst)
	}
	if d.given("on_failure") {
		o.OnFailure = d.onFailure.String()
	}
	if d.given("durability") {
		o.Durability = d.spec.Durability.String()
	}
	return o
}

func (ed *entityDraft) renderOverrides() map[string]overrideJSON {
	if len(ed.overrides) == 0 {
		return nil
	}
	all := make(map[string]overrideJSON, len(ed.overrides))
	for i := range ed.overrides { // a permanent override comes after the temporary one, and contains it
		all[ed.overrides[i].name] = ed.overrides[i].overrideJSON
	}
	return all
}

// applyIn returns a copy of a tier's rule with the override's fields. The error is a *[limit.SpecError].
func (o *override) applyIn(tier entity, r *rule) (*limit.Rule, error) {
	base := &tier.limits[r.index]
	changed, err := o.applyTo(base)
	if err != nil {
		return nil, err
	}
	// Each check would move the counter into its own rule's window, and the shorter one would erase the usage.
	if partner := tier.partnerOf(r); partner != nil && !sameWindows(base, changed) {
		problem := fmt.Sprintf("cannot be overridden, because the rule shares its counter with the rule %q; give the client another tier", partner.name)
		if o.Window == "" {
			return nil, &limit.SpecError{Field: "timezone", Problem: problem}
		}
		return nil, &limit.SpecError{Field: "window", Problem: problem}
	}
	return changed, nil
}

// applyTo returns a copy of the rule with the override's fields. The error is a *[limit.SpecError].
func (o *override) applyTo(base *limit.Rule) (*limit.Rule, error) {
	if err := o.checkAgainst(base); err != nil {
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
		spec.Window = o.spec.Window
		spec.Calendar = o.spec.Calendar
	}
	if o.Timezone != "" || spec.Calendar == limit.NoCalendar {
		spec.Timezone = o.Timezone
	}
	if o.Durability != "" {
		spec.Durability = o.spec.Durability
	}
	changed, err := base.WithSpec(spec)
	if err != nil {
		return nil, err
	}
	if o.OnFailure != "" {
		changed.OnFailure = o.onFailure
	}
	changed.Estimate = cmp.Or(o.Estimate, base.Estimate)
	return changed, copyBlockFor(changed, base)
}

// copyBlockFor gives a client's version of a rule the block_for of the rule.
func copyBlockFor(version, base *limit.Rule) error {
	if base.Block() == nil {
		return nil
	}
	return version.SetBlockFor(base.Block().Window)
}

// checkAgainst refuses the fields that have no meaning for the rule and that a Spec would not notice.
func (o *override) checkAgainst(base *limit.Rule) *limit.SpecError {
	switch {
	case o.Burst != nil && base.Algorithm != limit.TokenBucket && base.Algorithm != limit.LeakyBucket:
		return &limit.SpecError{Field: "burst", Problem: "applies only to token_bucket and leaky_bucket; remove it"}
	case o.Burst != nil && *o.Burst == 0 && base.Algorithm == limit.TokenBucket:
		return &limit.SpecError{Field: "burst", Problem: "is 0, so the bucket could hold nothing; write limit: 0 to deny all requests"}
	case o.Estimate != 0 && (base.PerRequest || base.Algorithm == limit.Concurrency):
		return &limit.SpecError{Field: "estimate", Problem: "has no effect, because the rule counts each request as 1; remove it"}
	case o.Timezone != "" && (o.Window == "" && base.Calendar == limit.NoCalendar || o.Window != "" && o.spec.Calendar == limit.NoCalendar):
		return &limit.SpecError{Field: "timezone", Problem: "needs a fixed_window with window: day or month"}
	}
	return nil
}

// onBillingDay returns the rule with months that start on the day. It returns other rules unchanged.
func onBillingDay(r *limit.Rule, day uint8) *limit.Rule {
	if day <= 1 || r.Calendar != limit.CalendarMonth {
		return r
	}
	spec := r.Spec
	spec.BillingDay = day
	moved, _ := r.WithSpec(spec) // no error: any month may start on any day
	_ = copyBlockFor(moved, r)   // no error: it does not depend on the day
	return moved
}
