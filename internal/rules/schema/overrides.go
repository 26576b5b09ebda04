package schema

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/limit"
)

// Override changes some fields of a tier's rule for one client or account.
type Override struct {
	Name      string // of the rule
	at        document.Position
	OfAccount bool
	OverrideJSON

	OverPermanent bool // the override is temporary, and the rule has a permanent override too

	// The values of the fields that OverrideJSON has as text.
	Spec        limit.Spec
	FailureMode limit.OnFailure
}

// OverrideJSON is an override in its canonical form. A field that is absent keeps the tier's value.
type OverrideJSON struct {
	Limit      *int64 `json:"limit,omitempty"`
	Window     string `json:"window,omitempty"`
	Timezone   string `json:"timezone,omitempty"`
	Burst      *int64 `json:"burst,omitempty"`
	Estimate   int64  `json:"estimate,omitempty"`
	OnFailure  string `json:"on_failure,omitempty"`
	Durability string `json:"durability,omitempty"`

	Until time.Time `json:"until,omitzero"` // when the override ends; the zero Time means never

	Temporary *OverrideJSON `json:"temporary,omitempty"` // only in a permanent override; the packed form expects it last
}

// Path returns the path of one of the override's fields for a message, or of the whole override if field is empty.
// customer is the path of its client or account.
func (o *Override) Path(customer, field string) string {
	path := document.Join(document.Join(customer, "overrides"), o.Name)
	if o.OverPermanent {
		path = document.Join(path, TemporaryField)
	}
	if field == "" {
		return path
	}
	return document.Join(path, field)
}

const overrideExample = "{limit: 5000}"

func (r *reader) readOverrides(ed *entityDraft, v *document.Value, path string) {
	entries, _ := r.entries(v, path, "{monthly: "+overrideExample+"}")
	if i := slices.IndexFunc(entries, r.isOverrideField); i >= 0 {
		r.report(entries[i].At, path, "the rule's name is missing; put the fields under the name of the tier's rule, like {monthly: %s}", overrideExample)
		return
	}
	for _, e := range r.atMost(entries, MaxRules, "overrides") {
		for _, o := range r.readOverridesOfRule(e, document.Join(path, e.Key)) {
			o.OfAccount = ed.Name.Kind == AccountEntity
			ed.Overrides = append(ed.Overrides, o)
		}
	}
	sort.SliceStable(ed.Overrides, func(i, j int) bool { return ed.Overrides[i].Name < ed.Overrides[j].Name })
}

// isOverrideField reports whether a member of overrides is a field of an override, rather than a rule that is named like a field.
func (r *reader) isOverrideField(e document.Member) bool {
	_, known := r.fieldOf(e.Key)
	return (known || e.Key == "until") && e.Value.Kind != document.Mapping
}

func (r *reader) readOverride(e document.Member, fields []document.Member, path string) Override {
	d := &ruleDraft{reader: r, path: path, start: e.At, at: map[string]document.Position{}, empty: map[string]document.Position{}}
	before := r.found
	var until time.Time
	for _, f := range fields {
		field, known := r.fieldOf(f.Key)
		switch {
		case f.Key == "until" && (f.Value.Kind == document.Null || f.Value.IsBlank()):
		case f.Key == "until":
			until = r.readTime(f.Value, document.Join(path, f.Key))
		case field.overridable:
			d.setField(f)
		case known:
			r.report(f.At, document.Join(path, f.Key), "cannot be overridden; override only %s, or give the client another tier", strings.Join(OverridableFields(), ", "))
		default:
			r.reportUnknown(f, path, "expected one of: "+strings.Join(OverridableFields(), ", ")+", until, temporary")
		}
	}
	switch {
	case r.found > before:
	case len(d.at) == 0:
		d.report(e.At, path, "is empty; give the fields to change, like %s", overrideExample)
	case d.given("window") && d.given(windowSeconds):
		d.refuse(windowSeconds, "is an alternative to window; remove one of them")
	}
	o := d.asOverride(e)
	o.Until = until
	return o
}

// asOverride returns the fields of the draft that are given.
func (d *ruleDraft) asOverride(e document.Member) Override {
	o := Override{Name: e.Key, at: e.At, Spec: d.Spec, FailureMode: d.OnFailure}
	o.OverrideJSON = OverrideJSON{Window: d.Window, Timezone: d.Spec.Timezone, Estimate: d.Estimate}
	if d.given("limit") {
		o.Limit = new(d.Spec.Limit)
	}
	if d.given("burst") {
		o.Burst = new(d.Spec.Burst)
	}
	if d.given("on_failure") {
		o.OnFailure = d.OnFailure.String()
	}
	if d.given("durability") {
		o.Durability = d.Spec.Durability.String()
	}
	return o
}

func (ed *entityDraft) renderOverrides() map[string]OverrideJSON {
	if len(ed.Overrides) == 0 {
		return nil
	}
	all := make(map[string]OverrideJSON, len(ed.Overrides))
	for i := range ed.Overrides { // a permanent override comes after the temporary one, and contains it
		all[ed.Overrides[i].Name] = ed.Overrides[i].OverrideJSON
	}
	return all
}

// A rule can have a temporary override on top of a permanent one:
//
//	monthly: {limit: 2000, temporary: {limit: 9000, until: 2027-01-17}}
//
// This is read as two overrides with the same name. The temporary override comes first and has the fields of both, so
// the first override that has not ended is the one that applies.

// TemporaryField is the field of an override that holds its temporary override.
const (
	TemporaryField   = "temporary"
	temporaryExample = "{limit: 9000, until: 2027-01-17}"
)

// readOverridesOfRule reads one member of overrides, and returns one or two overrides.
func (r *reader) readOverridesOfRule(e document.Member, path string) []Override {
	if problem := asciiNameProblem(e.Key); problem != "" {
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
		case f.Key != TemporaryField:
			own = append(own, f)
		case f.Value.Kind != document.Null:
			nested = &f
		}
	}
	if nested == nil {
		return []Override{r.readOverride(e, own, path)}
	}
	temporary := r.readTemporary(e.Key, *nested, document.Join(path, TemporaryField))
	if len(own) == 0 {
		return []Override{temporary}
	}
	permanent := r.readOverride(e, own, path)
	if !permanent.Until.IsZero() {
		r.report(e.At, document.Join(path, "until"), "cannot be combined with temporary; move it there, like temporary: %s", temporaryExample)
	}
	combined := temporary.over(permanent)
	permanent.Temporary = &temporary.OverrideJSON
	return []Override{combined, permanent}
}

func (r *reader) readTemporary(rule string, f document.Member, path string) Override {
	before := r.found
	fields, ok := r.entries(f.Value, path, temporaryExample)
	if !ok {
		return Override{Name: rule}
	}
	o := r.readOverride(document.Member{Key: rule, At: f.At}, fields, path)
	if r.found == before && o.Until.IsZero() {
		r.report(f.At, document.Join(path, "until"), "is missing; say when the temporary override ends, like %s", temporaryExample)
	}
	return o
}

// over returns a temporary override with the fields that only the permanent override has.
func (o *Override) over(permanent Override) Override {
	both := *o
	both.OverPermanent = true
	if o.Limit == nil {
		both.Limit = permanent.Limit
		both.Spec.Limit = permanent.Spec.Limit
	}
	if o.Burst == nil {
		both.Burst = permanent.Burst
		both.Spec.Burst = permanent.Spec.Burst
	}
	if o.Window == "" {
		both.Window = permanent.Window
		both.Spec.Window = permanent.Spec.Window
		both.Spec.Calendar = permanent.Spec.Calendar
	}
	if o.Window == "" || o.Spec.Calendar != limit.NoCalendar {
		both.Timezone = cmp.Or(o.Timezone, permanent.Timezone)
	}
	if o.OnFailure == "" {
		both.OnFailure = permanent.OnFailure
		both.FailureMode = permanent.FailureMode
	}
	if o.Durability == "" {
		both.Durability = permanent.Durability
		both.Spec.Durability = permanent.Spec.Durability
	}
	both.Estimate = cmp.Or(o.Estimate, permanent.Estimate)
	return both
}
