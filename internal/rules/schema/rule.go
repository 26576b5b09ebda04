package schema

import (
	"errors"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/limit"
)

// ruleDraft is a rule while it is being read. It starts with the defaults; then the fields are set
// one by one, and checked together.
type ruleDraft struct {
	Rule
	*reader
	path  string
	start document.Position
	at    map[string]document.Position // the place of each field's value, if it is given
	empty map[string]document.Position // the place of each field without a value
	bad   bool                         // a problem was reported
}

// ReadRule reads one rule in JSON that belongs to no entity and has no route_pattern. The fields in the problems start
// with path.
func ReadRule(body []byte, path string) (*Rule, []Problem) {
	r := &reader{json: true}
	v := r.parseJSON(body, document.MaxEntityValues)
	if r.found > 0 {
		return nil, r.problems
	}
	d := r.readRule(v, path)
	if r.found > 0 {
		return nil, r.problems
	}
	return &d.Rule, nil
}

const ruleExample = "{name: global, algorithm: token_bucket, limit: 100, window: 60s}"

// readRule reads one rule. It reports all of its problems, except those that only follow from
// others.
func (r *reader) readRule(n *document.Value, path string) *ruleDraft {
	d := &ruleDraft{reader: r, path: path, start: n.At, Rule: Rule{By: byClientOnly, Jitter: true}}
	d.at = make(map[string]document.Position, len(n.Members))
	d.empty = map[string]document.Position{}
	before := r.found
	entries, ok := r.entries(n, path, ruleExample)
	if len(entries) > 0 {
		d.start = entries[0].At
	}
	for _, e := range entries {
		d.setField(e)
	}
	if d.json && d.given("window") && d.given(windowSeconds) {
		d.refuse(windowSeconds, "is an alternative to window; remove one of them")
	}
	if ok {
		d.require("name")
		d.checkUnlimited()
	}
	d.Dimension = d.findDimension()
	d.bad = r.found > before
	if !d.bad && !d.Unlimited {
		d.checkFields()
	}
	return d
}

func (d *ruleDraft) given(field string) bool { return d.at[field].Line > 0 }

// require reports which of the fields are missing.
func (d *ruleDraft) require(fields ...string) {
	for _, f := range fields {
		switch at, empty := d.empty[f]; {
		case d.given(f), f == "window" && d.given(windowSeconds):
		case empty:
			d.report(at, document.Join(d.path, f), "is empty; a minimal rule is %s", ruleExample)
		default:
			d.report(d.start, document.Join(d.path, f), "is missing; a minimal rule is %s", ruleExample)
		}
	}
}

// checkUnlimited checks that a rule that counts has a limit, and that an unlimited one has no
// fields of a limit.
func (d *ruleDraft) checkUnlimited() {
	if !d.Unlimited {
		if d.require("algorithm", "limit"); d.Spec.Algorithm != limit.Concurrency {
			d.require("window")
		}
		return
	}
	for _, f := range ruleFields {
		if d.given(f.name) && !f.withUnlimited {
			d.refuse(f.name, "has no effect with unlimited: true; remove one of them")
		}
	}
	if d.given(windowSeconds) {
		d.refuse(windowSeconds, "has no effect with unlimited: true; remove one of them")
	}
}

// refuse reports a problem at the value of a field, or at the rule if the field is not given.
func (d *ruleDraft) refuse(field, format string, args ...any) {
	at := d.at[field]
	if at.Line == 0 {
		at = d.start
	}
	d.bad = true
	d.report(at, document.Join(d.path, field), format, args...)
}

// checkFields checks the fields against each other, and compiles the limit.
func (d *ruleDraft) checkFields() {
	if d.given("delay") && d.Spec.Algorithm != limit.LeakyBucket {
		d.refuse("delay", "applies only to leaky_bucket; remove it")
	}
	if d.given("burst") {
		d.checkBurst()
	}
	d.checkCosts()
	d.checkAlways()
	if !d.bad {
		rule, err := algorithm.NewRule(d.Spec)
		d.Limit = rule
		d.refuseSpec(err)
		d.checkBlockFor()
	}
}

// checkCosts refuses what says two things of a request's cost.
func (d *ruleDraft) checkCosts() {
	for _, field := range []string{"count", "costs", "estimate"} {
		if d.given(field) && d.Spec.Algorithm == limit.Concurrency {
			d.refuse(field, "does not apply to concurrency, where each request holds 1; remove it")
		}
	}
	if d.PerRequest && d.Estimate > 0 {
		d.refuse("estimate", "has no effect with count: requests, where each request costs 1; remove one of them")
	}
}

// checkBurst checks a burst that is given. In a Spec, a burst of 0 would look like one that is
// left out.
func (d *ruleDraft) checkBurst() {
	switch {
	case d.Spec.Algorithm != limit.TokenBucket && d.Spec.Algorithm != limit.LeakyBucket:
		d.refuse("burst", "applies only to token_bucket and leaky_bucket; remove it")
	case d.Spec.Algorithm == limit.TokenBucket && d.Spec.Burst == 0 && d.Spec.Limit != 0:
		d.refuse("burst", "is 0, so the bucket could hold nothing; remove it to make the burst equal to the limit, or write limit: 0 to deny all requests")
	}
}

// checkAlways refuses a priority that would have no effect.
func (d *ruleDraft) checkAlways() {
	if d.Always && d.Priority != 0 {
		d.refuse("priority", "has no effect with always: true, because the rule competes with no other rule; remove one of them")
	}
}

// checkBlockFor checks block_for against the compiled limit.
func (d *ruleDraft) checkBlockFor() {
	if d.BlockFor > 0 && d.Limit != nil {
		trial := *d.Limit
		d.refuseSpec(trial.SetBlockFor(d.BlockFor))
	}
}

// refuseSpec reports a *limit.SpecError at the field that it names.
func (d *ruleDraft) refuseSpec(err error) {
	if spec, ok := errors.AsType[*limit.SpecError](err); ok {
		d.refuse(spec.Field, "%s", spec.Problem)
	} else if err != nil {
		d.refuse("", "%v", err)
	}
}

// smallCounter is the limit below which the typical error of sliding_window_counter,
// 1/(2√limit), exceeds a tenth.
const smallCounter = 20

func (d *ruleDraft) warnOfSmallCounter() {
	if l := d.Spec.Limit; d.Spec.Algorithm == limit.SlidingWindowCounter && 0 < l && l < smallCounter {
		d.warn(d.at["limit"], document.Join(d.path, "limit"),
			"%d is small for sliding_window_counter, whose estimate is typically off by 1/(2√limit); sliding_window is exact at such a limit", l)
	}
}
