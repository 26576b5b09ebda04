package schema

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/limit"
)

// rateDraft is the rate_limit of an entry while it is being read. What it has in common with the rule of a
// tier is read as there.
type rateDraft struct {
	ruleDraft
	limit descriptor.Limit
}

func (r *reader) readRateLimit(v *document.Value, path string) *descriptor.Limit {
	d := &rateDraft{ruleDraft: ruleDraft{reader: r, path: path, start: v.At, at: map[string]document.Position{}, empty: map[string]document.Position{}}}
	d.Spec.Algorithm = limit.FixedWindow
	before := r.found
	fields, _ := r.fieldsOf(v, path, rateExample, slices.Concat(rateFields, ownRateFields))
	for _, f := range fields {
		d.set(f)
	}
	if slices.Contains(d.limit.Replaces, descriptor.Replaced{Name: d.limit.Name}) {
		d.refuse("replaces", "names the limit itself; it must name other limits of the same request")
	}
	switch {
	case r.found > before:
	case d.limit.Unlimited:
		d.finishUnlimited()
	default:
		d.finishCounting()
	}
	return new(d.limit) // without the draft, which has the whole file
}

func (d *rateDraft) set(f document.Member) {
	l, path := &d.limit, document.Join(d.path, f.Key)
	switch f.Key {
	case "name":
		l.Name = d.scalar(f.Value, path)
	case "unit":
		l.Unit = descriptor.Unit(normalizeChoice(d.scalar(f.Value, path)))
	case "requests_per_unit":
		l.Requests = d.count(f.Value, path, 0)
	case "unit_multiplier":
		l.Multiplier = d.count(f.Value, path, 1)
	case "unlimited":
		l.Unlimited, _ = d.boolean(f.Value, path)
	case "replaces":
		d.setReplaces(f.Value, path)
	case "overdraft":
		d.setOverdraft(f.Value, path)
	case "longest":
		d.setLongest(f.Value, path)
	default:
		d.setField(f)
		return
	}
	d.at[f.Key] = f.Value.At
}

// count reads an integer as YAML 1.1 spells it, in the range that the protocol has.
func (d *rateDraft) count(v *document.Value, path string, least int64) uint32 {
	n, err := strconv.ParseInt(v.Text, 0, 64)
	if v.Kind != document.Int || err != nil || n < least || n > math.MaxUint32 {
		d.report(v.At, path, "is %s; it must be a whole number from %d to %d, without quotes", v.Describe(), least, uint32(math.MaxUint32))
	}
	return uint32(n)
}

func (d *rateDraft) setReplaces(v *document.Value, path string) {
	const example = "{name: reads}"
	items, _ := d.items(v, path, "["+example+"]")
	for i, item := range items {
		path := indexed(path)(i)
		if fields, ok := d.fieldsOf(item, path, example, []string{"name"}); len(fields) == 1 && d.scalar(fields[0].Value, path) != "" {
			d.limit.Replaces = append(d.limit.Replaces, descriptor.Replaced{Name: fields[0].Value.Text})
		} else if ok {
			d.report(item.At, document.Join(path, "name"), "is missing; give the name of the limit to replace")
		}
	}
}

func (d *rateDraft) setOverdraft(v *document.Value, path string) {
	text, _ := d.choice(v, path, "never")
	switch is := descriptor.Overdraft(text); is {
	case "auto", "":
	case descriptor.OverdraftAlways, descriptor.OverdraftNever:
		d.limit.Overdraft = is
	default:
		d.report(v.At, path, "is %s; it must be auto, always or never", v.Describe())
	}
}

func (d *rateDraft) setLongest(v *document.Value, path string) {
	longest, err := duration.Parse(v.Text)
	if err != nil || longest < time.Second || longest > requests.MaxHoldTTL {
		d.report(v.At, path, "is %s; it must be the longest time that a request can run, from 1s to 24h, like 10m", v.Describe())
	}
	d.limit.Longest, d.limit.KeepFor = duration.Standard(v.Text), longest
}

// checkConcurrency refuses what belongs to limits that count over time, by the names that fields have here.
func (d *rateDraft) checkConcurrency() {
	for _, f := range []string{"unit", "unit_multiplier"} {
		if d.given(f) {
			d.refuse(f, "does not apply to concurrency, where requests_per_unit is the number of requests that may run at once; remove it")
		}
	}
	if d.limit.Requests > algorithm.MaxConcurrency {
		d.refuse("requests_per_unit", "is %d; concurrency allows at most %d", d.limit.Requests, algorithm.MaxConcurrency)
	}
}

// finishHolding completes a limit that has its rule with what it says of holds.
func (d *rateDraft) finishHolding() {
	l := &d.limit
	l.Estimate, l.Rule.Estimate = d.Estimate, d.Estimate
	switch holds := l.Rule.Holds(); {
	case !holds && d.given("longest"):
		d.refuse("longest", "applies only to limits with an estimate or algorithm: concurrency; remove it")
	case holds && l.Overdraft == descriptor.OverdraftAlways:
		d.refuse("overdraft", "does not apply to a limit that uses holds, where a denied request costs nothing; remove it")
	case holds && l.KeepFor == 0:
		l.KeepFor = descriptor.DefaultLongest
	}
}

func (d *rateDraft) finishUnlimited() {
	const problem = "has no effect with unlimited: true; remove one of them"
	if d.limit.Unit.Valid() {
		d.refuse("unit", problem)
	}
	for _, f := range ownRateFields {
		if d.given(f) {
			d.refuse(f, problem)
		}
	}
	d.limit.Rate = descriptor.Rate{}
}

func (d *rateDraft) finishCounting() {
	l := &d.limit
	switch {
	case d.Spec.Algorithm == limit.Concurrency:
		d.checkConcurrency()
	case d.given("window") && (d.given("unit") || d.given("unit_multiplier")):
		d.refuse("window", "replaces unit and unit_multiplier; set one or the other")
	case d.given("unit"):
		var err error
		d.Spec.Window, err = l.Length()
		d.refuseSpec(err)
	case !d.given("window"):
		d.refuse("unit", "is missing; a limit looks like %s, or {unlimited: true}", rateExample)
	}
	d.Spec.Limit = int64(l.Requests)
	d.Spec.Police = d.Spec.Algorithm == limit.LeakyBucket // Envoy cannot be told to delay a request
	if d.checkFields(); d.bad {
		return
	}
	d.Limit.OnFailure = d.OnFailure
	l.Rule, l.Window, l.Timezone, l.Burst = d.Limit, d.Window, d.Spec.Timezone, d.Spec.Burst
	l.Algorithm = unlessDefault(d.Spec.Algorithm, limit.FixedWindow)
	l.OnFailure = unlessDefault(d.OnFailure, limit.FailLocal)
	l.Durability = unlessDefault(d.Spec.Durability, limit.DurabilityAuto)
	d.finishHolding()
}

// unlessDefault leaves defaults out of a body, which Envoy's service can then read, too.
func unlessDefault(is, usual fmt.Stringer) string {
	if is == usual {
		return ""
	}
	return is.String()
}
