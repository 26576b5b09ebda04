package match

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/rules/trace"
	"github.com/ringlimit/ringlimit/limit"
)

// Trace searches like [Table.Match], and returns the same errors, but also looks at the rules that do not apply. For each
// reading of the path, it lists all rules by precedence level and then in file order. It does not apply the entry of
// an unverified address.
func (s *Table) Trace(req *limit.Request) (plan trace.Plan, readings [][]trace.Finding, err error) {
	if req.Limit != nil {
		return traceCaller(req)
	}
	m := new(Matches)
	s.Identify(req, &m.Customer)
	client, tier, defaultTier, err := s.lookup(req, s.dir.resolve(&m.Customer), m)
	if err != nil {
		return plan, nil, err
	}
	t := tracer{set: s, search: search{req: req, account: m.Customer.Account, m: m, ignoreCase: s.ignoreCase, exhaustive: true}}
	t.steps = s.stepsFor(req, t.account, client, tier, defaultTier, t.m)
	t.findPlan()
	readings = append(readings, t.reading())
	if t.routeParsed && t.m.route.Ambiguous {
		return plan, nil, errAmbiguousPath()
	}
	for range t.m.route.OtherReadings {
		readings = append(readings, t.reading())
	}
	return t.plan, readings, nil
}

func traceCaller(req *limit.Request) (trace.Plan, [][]trace.Finding, error) {
	compiled, err := CompileCallerLimit(*req.Limit)
	if err != nil {
		return trace.Plan{}, nil, err
	}
	f := trace.Finding{Rule: trace.Rule{Level: "caller", Of: "caller", Name: req.Limit.Name, By: []string{counter.ByClient}}, Result: trace.InCode}
	if req.Preflight {
		concurrency := req.Limit.Algorithm == limit.Concurrency
		countingOf(compiled.tier.rules[0].by, false, concurrency, customer.IsAnonymous(req)).record(&f)
	}
	return trace.Plan{Tier: limit.CallerTier}, [][]trace.Finding{{f}}, nil
}

// tracer is the state of one Trace.
type tracer struct {
	search
	set    *Table
	steps  steps
	plan   trace.Plan
	terms  *terms   // of the client; nil if it has none
	levels []string // the name of each candidate's level
}

func (t *tracer) findPlan() {
	t.plan = trace.Plan{Tier: DefaultTier, Account: t.account}
	if t.account != "" {
		t.plan.AccountTier = DefaultTier
		if tier := t.set.tierOfAccount(t.req, t.account, new(entity)); tier != nil {
			t.plan.AccountTier = tier.tierName()
		}
	}
	for k, e := range t.steps {
		switch {
		case e.entity == nil:
		case e.client:
			t.plan.Client = t.set.ClientEntryOf(t.req)
			t.terms = e.terms
		case k != accountTierStep && e.tierName() != DefaultTier:
			t.plan.Tier = e.tierName()
		}
	}
}

// reading traces the current reading of the path.
func (t *tracer) reading() (all []trace.Finding) {
	t.m.candidates = t.m.candidates[:0]
	t.levels = nil
	for _, e := range t.steps {
		if e.entity != nil {
			t.hidden = e.hidden
			all = slices.Concat(all, t.level(e.entity, 0), t.level(e.entity, 1))
		}
	}
	return all
}

func (t *tracer) level(e *entity, i int) (all []trace.Finding) {
	start := len(t.m.candidates)
	t.addMatching(&e.levels[i])
	matching := slices.Clone(t.m.candidates[start:])
	t.m.candidates = t.m.candidates[:start]
	t.addCandidates(&e.levels[i])
	for range t.m.candidates[start:] {
		t.levels = append(t.levels, e.levelNames()[i])
	}
	for _, r := range e.rules {
		if int(r.level) != i || t.hides(r) && !r.ofAccount {
			continue
		}
		f := trace.Finding{Rule: t.describe(e, r), Missing: t.firstMissing(r)}
		switch {
		case t.hides(r):
			f.Result = trace.OtherTier
		case !slices.Contains(matching, r):
			f.Result = trace.OtherRoute
		case t.skips(r):
			f.Result = trace.Lacking
		case t.compete(&f, r, start):
			t.addEffects(&f, e, r)
		}
		all = append(all, f)
	}
	return all
}

func (t *tracer) describe(e *entity, r *rule) trace.Rule {
	of := schema.EntityName{Kind: schema.TierEntity, Name: e.tierName()}
	if e.client {
		of = schema.EntityName{Kind: schema.ClientEntity, Name: t.plan.Client}
	}
	return trace.Rule{
		Level: e.levelNames()[r.level], Of: of.String(), Name: r.name, RoutePattern: r.pattern, By: labelsOf(r.by),
		Priority: r.priority, Unlimited: r.unlimited, Shadow: r.shadow,
	}
}

// compete reports whether a candidate applies, and records why. Its level begins at the index start of the candidates.
func (t *tracer) compete(f *trace.Finding, r *rule, start int) (applies bool) {
	preceding := t.m.preceding(start, start+slices.Index(t.m.candidates[start:], r))
	i := replacerOf(r, preceding)
	applies = i < 0
	if applies {
		i = slices.IndexFunc(preceding, func(other *rule) bool { return other.competesWith(r) })
	}
	switch {
	case i < 0:
		return true
	case applies && preceding[i].sparesQuota(r):
		f.Result = trace.SparedQuota
	case applies:
		f.Result = trace.SparedRoute
	case i < start:
		f.Result = trace.EarlierLevel
	case preceding[i].priority != r.priority:
		f.Result = trace.LowerPriority
	default:
		f.Result = trace.LessSpecific
	}
	f.Rival = preceding[i].name
	f.RivalLevel = t.levels[i]
	return applies
}

// addEffects records what a rule that applies does to the request.
func (t *tracer) addEffects(f *trace.Finding, e *entity, r *rule) {
	f.Always = r.always
	f.OfAccount = r.ofAccount
	terms := t.terms
	if r.ofAccount {
		terms = t.set.dir.accounts.termsOf(t.account)
	}
	if terms != nil {
		terms.record(f, e, r)
	}
	if r.costs != nil {
		f.Cost = int64(r.costs.weightOf(t.parsedRoute()))
	}
	switch {
	case !t.req.Preflight:
	case f.Missing != "" || r.unlimited:
		notCounted.record(f)
	default:
		countingOfSpec(e.limits[r.index].Spec, r.by, e.client && r.shared == nil, customer.IsAnonymous(t.req)).record(f)
	}
}

func (t *terms) record(f *trace.Finding, e *entity, r *rule) {
	l := &e.limits[r.index]
	if o := t.overrideOf(r.name); o != nil && !e.client {
		active := o.OverrideJSON
		active.Temporary = nil // it has ended
		f.Override = schema.Encode(active)
		f.OverrideIsIgnored = misfitWith(o, *e, r) != nil
	}
	if !e.client && r.takesTerms(t.ofAccount) {
		l = t.compile(*e, r)
	}
	f.BillingDay = l.BillingDay
}

func (p preflightCounting) record(f *trace.Finding) {
	f.SeparatePreflights = p == countedSeparately
	if p == notCounted {
		f.Result = trace.Preflight
	}
}

// Lacks returns the first value that a rule counts by and the request does not have, such as "ip". It
// returns "" if there is none. The request's account must be in its attributes; see [Table.AccountOf].
func Lacks(c *trace.Rule, req *limit.Request) string {
	counted := &rule{pattern: c.RoutePattern}
	for _, label := range c.By {
		p, _ := schema.ParseProperty(label) // no problem: the rule was compiled
		counted.by = append(counted.by, p)
	}
	q := search{req: req, account: req.Attributes[limit.AccountAttribute]}
	return q.firstMissing(counted)
}
