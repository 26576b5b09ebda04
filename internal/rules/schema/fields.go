package schema

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/limit"
)

// Rule is a rule that has passed all checks, with its defaults filled in.
type Rule struct {
	Name         string
	RoutePattern string // as it is stored; empty if the rule has none
	By           []Property
	Counter      string
	Priority     int32
	Always       bool
	Unlimited    bool
	Spec         limit.Spec
	Window       string // as written
	OnFailure    limit.OnFailure
	DenyMissing  bool // on_missing: deny
	Jitter       bool // retry_jitter: full
	Shadow       bool
	PerRequest   bool // count: requests
	Costs        []RouteCost
	Estimate     int64
	BlockFor     time.Duration

	// These follow from the fields above.
	Pattern   route.Pattern // the zero Pattern if the rule has none
	Dimension Dimension
	Limit     *algorithm.Rule // compiled from Spec; nil for an unlimited rule

	// JoinsCounter makes a quota use the counters of the rules that have its name as their Counter. No file can set it.
	JoinsCounter bool
}

// ruleField describes one field of a rule.
type ruleField struct {
	name string
	read func(d *ruleDraft, field string, v *document.Value)

	// write returns the field's value in the canonical body, or nil to leave it out. It must return nil for the
	// default, so that existing rules keep their bytes. The fields that ruleJSON has need no write function.
	write func(*Rule) any

	// inherited reports whether a rule without a name keeps the field from the rule that it replaces. It gets the new
	// rule as the request has it. If inherited is nil, the field returns to its default.
	inherited func(*Rule) bool

	withUnlimited bool // an unlimited rule may have the field
	overridable   bool // a client or account may override the field; OverrideJSON must have it too
	refusesBlank  bool // "" is a mistake; otherwise it means the default, because templates write it for what is not set
}

// ruleFields describes every field of a rule. Errors list the fields in this order, and the fields with a write function
// have this order in the canonical body.
//
// The limit itself is not inherited: an old burst with a new limit would make a rule that nobody wrote.
var ruleFields = []ruleField{
	{name: "name", read: (*ruleDraft).setName, inherited: byAnyRule, withUnlimited: true, refusesBlank: true},
	{name: "route_pattern", read: (*ruleDraft).setPattern, withUnlimited: true, refusesBlank: true},
	{name: "by", read: (*ruleDraft).setBy, inherited: byAnyRule, withUnlimited: true},
	{name: "counter", read: (*ruleDraft).setCounter, inherited: byAnyRule},
	{name: "algorithm", read: (*ruleDraft).setAlgorithm, refusesBlank: true},
	{name: "limit", read: (*ruleDraft).setLimit, overridable: true, refusesBlank: true},
	{name: "window", read: (*ruleDraft).setWindow, overridable: true, refusesBlank: true},
	{name: "timezone", read: (*ruleDraft).setTimezone, overridable: true},
	{name: "starts", read: (*ruleDraft).setStarts},
	{name: "burst", read: (*ruleDraft).setBurst, overridable: true},
	{name: "delay", read: (*ruleDraft).setDelay},
	{name: "count", read: (*ruleDraft).setCount, inherited: allowsCount},
	{name: "costs", read: (*ruleDraft).setCosts, write: writeCosts, inherited: notConcurrency},
	{name: "estimate", read: (*ruleDraft).setEstimate, inherited: allowsEstimate, overridable: true},
	{name: "block_for", read: (*ruleDraft).setBlockFor, inherited: notConcurrency},
	{name: "on_failure", read: (*ruleDraft).setOnFailure, inherited: byAnyRule, overridable: true},
	{name: "durability", read: (*ruleDraft).setDurability, inherited: notConcurrency, overridable: true},
	{name: "scope", read: (*ruleDraft).setScope, inherited: byAnyRule},
	{name: "on_missing", read: (*ruleDraft).setOnMissing, inherited: byAnyRule},
	{name: "retry_jitter", read: (*ruleDraft).setRetryJitter, inherited: byAnyRule},
	{name: "priority", read: (*ruleDraft).setPriority, inherited: byAnyRule, withUnlimited: true},
	{name: "always", read: (*ruleDraft).setAlways, inherited: byAnyRule},
	{name: "unlimited", read: (*ruleDraft).setUnlimited, withUnlimited: true},
	{name: "shadow", read: (*ruleDraft).setShadow},
}

// NewFields has the fields of rules and entities that the previous release lacks, each with the number of its
// level. A node drops a whole tier or client that has a field which it does not know, so a cluster refuses to store such a
// field until all members know it.
var NewFields = map[string]uint8{}

func byAnyRule(*Rule) bool        { return true }
func notConcurrency(r *Rule) bool { return r.Spec.Algorithm != limit.Concurrency }
func allowsCount(r *Rule) bool    { return notConcurrency(r) && r.Estimate == 0 }
func allowsEstimate(r *Rule) bool { return notConcurrency(r) && !r.PerRequest }

// FieldNames returns the fields of a rule.
func FieldNames() []string { return each.Map(ruleFields, func(f ruleField) string { return f.name }) }

// OverridableFields returns the fields of a rule that a client or account may override. The other fields name the
// counter or decide which rules apply.
func OverridableFields() (names []string) {
	for _, f := range ruleFields {
		if f.overridable {
			names = append(names, f.name)
		}
	}
	return names
}

// fieldOf returns the field with that key.
func (r *reader) fieldOf(key string) (f ruleField, known bool) {
	if key == windowSeconds && r.json {
		return ruleField{name: key, read: (*ruleDraft).setWindowSeconds, overridable: true, refusesBlank: true}, true
	}
	i := slices.IndexFunc(ruleFields, func(f ruleField) bool { return f.name == key })
	if i < 0 {
		return ruleField{}, false
	}
	return ruleFields[i], true
}

// isLeftOut reports whether the value counts as left out.
func (f *ruleField) isLeftOut(v *document.Value) bool {
	return v.Kind == document.Null || !f.refusesBlank && v.IsBlank()
}

// isInheritedBy reports whether a rule without a name keeps the field from the rule that it replaces.
func (f *ruleField) isInheritedBy(next *Rule) bool {
	if next.Unlimited && !f.withUnlimited {
		return false
	}
	return f.inherited != nil && f.inherited(next)
}

// appendJSON appends a comma and the field, if the field's write function returns a value for the rule.
func (f *ruleField) appendJSON(dst []byte, r *Rule) []byte {
	if f.write == nil {
		return dst
	}
	value := f.write(r)
	if value == nil {
		return dst
	}
	return fmt.Appendf(dst, ",%q:%s", f.name, Encode(value))
}

func (d *ruleDraft) setField(e document.Member) {
	f, known := d.fieldOf(e.Key)
	switch {
	case !known:
		d.reportUnknown(e, d.path, "expected one of: "+strings.Join(FieldNames(), ", "))
	case f.isLeftOut(e.Value):
		d.empty[e.Key] = e.Value.At
	default:
		d.at[e.Key] = e.Value.At
		f.read(d, e.Key, e.Value)
	}
}

// windowSeconds is a number that JSON may have instead of window.
const windowSeconds = "window_s"
