package rules

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// Explanation describes which limits apply to a request, and why. See [Set.Explain].
type Explanation struct {
	// Tier is the request's tier. Its rules take precedence over the rules of the default tier.
	Tier string `json:"tier"`
	// Client is the key or network of the client's entry, if the client has one.
	Client string `json:"client,omitempty"`
	// Account is the request's account, if it has one. AccountTier is the tier of the rules that count by account.
	Account     string `json:"account,omitempty"`
	AccountTier string `json:"account_tier,omitempty"`
	// Rules lists all rules that were considered, by precedence level and then in file order.
	Rules []Consideration `json:"rules"`
}

// Consideration describes whether one rule applies, and why.
type Consideration struct {
	Level        string   `json:"level"` // "client and route", "client", "tier and route", "tier", "default" or "caller"; see also ExplainAt
	Of           string   `json:"of"`    // the rule's tier or client, such as tier/free or client/cust_42
	Name         string   `json:"name"`
	RoutePattern string   `json:"route_pattern,omitempty"`
	By           []string `json:"by"`
	Priority     int32    `json:"priority"`
	Unlimited    bool     `json:"unlimited,omitempty"`
	Shadow       bool     `json:"shadow,omitempty"`
	Cost         int64    `json:"cost,omitempty"` // of the route, if the rule applies and its costs say more than 1
	Applies      bool     `json:"applies"`
	Outcome      string   `json:"outcome"` // "applies", or why not
}

// Explain reports, for each rule that could apply to the request, whether it applies and, if not, why.
// A rule applies if it applies under any interpretation of the path. The request must have passed
// Validate. Explain returns the same errors as [Set.Match].
func (s *Set) Explain(req *limit.Request) (Explanation, error) {
	if req.Limit != nil {
		return explainCaller(req)
	}
	hashed := s.dir.keys.Hashed(req, new(customer.KeyNames))
	client, tier, defaultTier, err := s.lookup(req, hashed, new(Matches))
	if err != nil {
		return Explanation{}, err
	}
	q := search{req: req, name: hashed, account: accountOf(req, client), m: new(Matches), ignoreCase: s.ignoreCase}
	entities := new(s.stepsFor(req, q.account, client, tier, defaultTier, q.m))
	x := s.explain(&q, entities)
	if q.routeParsed && q.m.route.Ambiguous {
		return Explanation{}, errAmbiguousPath()
	}
	for range q.m.route.OtherReadings {
		for i, c := range s.explain(&q, entities).Rules {
			if c.Applies && !x.Rules[i].Applies || c.Cost > x.Rules[i].Cost {
				x.Rules[i] = c
			}
		}
	}
	if customer.HasUnverifiedKey(req) {
		return s.explainUnverifiedEntry(req, x)
	}
	return x, nil
}

// explain explains the request for one reading of the path.
func (s *Set) explain(q *search, entities *steps) Explanation {
	x := explainer{q: q, Explanation: Explanation{Tier: DefaultTier, Rules: []Consideration{}}}
	x.addAccount(s)
	q.exhaustive = true
	q.m.candidates = q.m.candidates[:0]
	for k, e := range entities {
		switch {
		case e.entity == nil:
			continue
		case e.client:
			x.Client = s.dir.clientEntry(q.req, q.name)
			x.terms = e.terms
		case k != accountTierStep && e.tierName() != DefaultTier:
			x.Tier = e.tierName()
		}
		q.hidden = e.hidden
		for i := range e.levels {
			x.level(e.entity, i)
		}
	}
	return x.Explanation
}

// explainer decides like search, but also looks at the rules that do not apply.
type explainer struct {
	Explanation
	q      *search
	levels []string // the name of each candidate's level

	terms        *terms // of the client; nil if it has none
	accountTerms *terms // nil if there are none
}

func (x *explainer) addAccount(s *Set) {
	if x.q.account == "" {
		return
	}
	x.Account = x.q.account
	x.AccountTier = DefaultTier
	if tier := s.tierOfAccount(x.q.req, x.Account, new(entity)); tier != nil {
		x.AccountTier = tier.tierName()
	}
	x.accountTerms = s.dir.accounts.termsOf(x.Account)
}

func (x *explainer) level(e *entity, i int) {
	m := x.q.m
	start := len(m.candidates)
	x.q.addMatching(&e.levels[i])
	matching := slices.Clone(m.candidates[start:])
	m.candidates = m.candidates[:start]
	x.q.addCandidates(&e.levels[i])
	for range m.candidates[start:] {
		x.levels = append(x.levels, e.levelNames()[i])
	}
	for _, r := range e.rules {
		if int(r.level) != i || x.q.hides(r) && !r.ofAccount {
			continue
		}
		c := x.consideration(e, r)
		switch {
		case x.q.hides(r):
			c.Outcome = "skipped: the account's limits come from the tier " + x.AccountTier
		case !slices.Contains(matching, r):
			c.Outcome = "the route does not match"
		case x.q.skips(r):
			c.Outcome = "skipped: the request has no " + x.q.firstMissing(r)
		default:
			c.Applies, c.Outcome = x.outcome(r, start)
		}
		t := x.terms
		if r.ofAccount {
			t = x.accountTerms
		}
		if c.Applies && t != nil {
			c.Outcome += t.explain(e, r)
		}
		x.weigh(&c, r)
		if c.Applies && x.q.req.Preflight {
			x.explainPreflight(&c, e, r)
		}
		x.Rules = append(x.Rules, c)
	}
}

// outcome says whether a candidate applies, and why. Its level begins at the index start of the candidates.
func (x *explainer) outcome(r *rule, start int) (applies bool, why string) {
	m := x.q.m
	preceding := m.preceding(start, start+slices.Index(m.candidates[start:], r))
	i := replacerOf(r, preceding)
	switch {
	case i < 0:
		return true, x.effectOf(r) + whySpared(r, preceding)
	case i < start:
		return false, fmt.Sprintf("the precedence level %q already decided this dimension, with %s", x.levels[i], quoteName(preceding[i]))
	case preceding[i].priority != r.priority:
		return false, quoteName(preceding[i]) + " has a higher priority"
	}
	return false, quoteName(preceding[i]) + " has a more specific route_pattern"
}

// effectOf says what a rule that applies does to the request.
func (x *explainer) effectOf(r *rule) string {
	missing := x.q.firstMissing(r)
	switch {
	case missing != "":
		return "applies and denies: the request has no " + missing
	case r.unlimited:
		return "applies: no limit"
	case r.shadow:
		return "applies in shadow mode: denies nothing"
	case r.always:
		return "applies in addition to other rules (always: true)"
	}
	return "applies"
}

// whySpared says why a rule applies although another one precedes it, as the end of its outcome.
func whySpared(r *rule, preceding []*rule) string {
	rival := rivalOf(r, preceding)
	switch {
	case rival == nil:
		return ""
	case rival.sparesQuota(r):
		return "; " + quoteName(rival) + " is not a quota, so it does not replace one"
	}
	return "; " + quoteName(rival) + " has no route, so it does not replace a route rule of default"
}

// explain says how the terms change a rule that applies, as the end of its outcome.
func (t *terms) explain(e *entity, r *rule) (text string) {
	l := &e.limits[r.index]
	who := ClientEntity
	if t.ofAccount {
		who = AccountEntity
	}
	if o := t.overrideOf(r.name); o != nil && !e.client {
		if m := misfitWith(o, *e, r); m != nil {
			text = "; the " + string(who) + "'s override does not fit it, and is ignored"
		} else {
			active := o.OverrideJSON
			active.Temporary = nil // it has ended
			text = "; the " + string(who) + " overrides " + string(schema.Encode(active))
		}
	}
	if !e.client && r.takesTerms(t.ofAccount) {
		l = t.compile(*e, r)
	}
	if l.BillingDay != 0 {
		text += fmt.Sprintf("; months start on day %d", l.BillingDay)
	}
	return text
}

func quoteName(r *rule) string { return strconv.Quote(r.name) }

func (x *explainer) consideration(e *entity, r *rule) Consideration {
	of := EntityName{Kind: TierEntity, Name: e.tierName()}
	if e.client {
		of = EntityName{Kind: ClientEntity, Name: x.Client}
	}
	return Consideration{
		Level: e.levelNames()[r.level], Of: of.String(), Name: r.name, RoutePattern: r.pattern,
		Priority: r.priority, Unlimited: r.unlimited, Shadow: r.shadow, By: labelsOf(r.by),
	}
}
