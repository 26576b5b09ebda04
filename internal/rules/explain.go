package rules

import (
	"fmt"
	"strconv"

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
	hashed := s.hashed(req)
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
	if hasUnverifiedKey(req) {
		return s.explainUnverifiedEntry(req, x)
	}
	return x, nil
}

// explain explains the request for one reading of the path.
func (s *Set) explain(q *search, entities *steps) Explanation {
	x := explainer{q: q, Explanation: Explanation{Tier: DefaultTier, Rules: []Consideration{}}}
	x.addAccount(s)
	for k, e := range entities {
		switch {
		case e.entity == nil:
			continue
		case e.client:
			x.Client = s.clientEntry(q.req, q.name)
			x.terms = e.terms
		case k != accountTierStep && e.tierName() != DefaultTier:
			x.Tier = e.tierName()
		}
		x.hidden = e.hidden
		for i := range e.levels {
			x.level(e.entity, i)
		}
	}
	return x.Explanation
}

// explainer decides like search, but looks at all rules, and remembers which rule decided
// each dimension.
type explainer struct {
	Explanation
	q       *search
	terms   *terms // of the client; nil if it has none
	decided [tracks]map[schema.Dimension]winner

	accountTerms *terms        // nil if there are none
	hidden       dimensionMask // of the current step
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
	x.accountTerms = s.accounts.termsOf(x.Account)
}

func (x *explainer) isHidden(r *rule) bool { return x.hidden&(1<<r.dim) != 0 }

// winner is the rule that decided a dimension, and its level.
type winner struct {
	by    *rule
	level string
}

func (x *explainer) level(e *entity, i int) {
	rank := x.ranks(&e.levels[i])
	leaders := x.leaders(e, rank, i)
	for _, r := range e.rules {
		if int(r.level) != i || x.isHidden(r) && !r.ofAccount {
			continue
		}
		c := x.consideration(e, r)
		c.Applies, c.Outcome = x.outcome(e, r, rank, leaders[r.track()][r.dim])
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
	for track := range leaders {
		for dim, leader := range leaders[track] {
			x.decide(track, e.dims[dim], winner{leader, e.levelNames()[i]})
		}
	}
}

// ranks numbers the level's rules whose pattern matches, from 0, the most specific.
func (x *explainer) ranks(l *level) map[*rule]int {
	var visited []*rule
	x.q.trace = &visited
	x.q.tryLevel(l)
	rank := make(map[*rule]int, len(visited))
	for i, r := range visited {
		rank[r] = i
	}
	return rank
}

// leaders returns a winner for each dimension that is not decided yet; others may be equal
// to it.
func (x *explainer) leaders(e *entity, rank map[*rule]int, level int) (leaders [tracks]map[uint8]*rule) {
	for track := range leaders {
		leaders[track] = map[uint8]*rule{}
		for _, r := range e.rules {
			at, matches := rank[r]
			if int(r.level) != level || x.isHidden(r) || !matches || r.track() > track || !r.denyMissing && x.q.firstMissing(r) != "" {
				continue
			}
			if _, decided := x.decided[track][e.dims[r.dim]]; decided {
				continue
			}
			best := leaders[track][r.dim]
			if best == nil || r.priority > best.priority || r.priority == best.priority && at < rank[best] {
				leaders[track][r.dim] = r
			}
		}
	}
	return leaders
}

func (x *explainer) decide(track int, dim schema.Dimension, v winner) {
	if x.decided[track] == nil {
		x.decided[track] = map[schema.Dimension]winner{}
	}
	x.decided[track][dim] = v
}

// outcome says whether the rule applies, and why. leader won the rule's dimension at this
// level, if no earlier level had decided it.
func (x *explainer) outcome(e *entity, r *rule, rank map[*rule]int, leader *rule) (applies bool, why string) {
	_, matches := rank[r]
	missing := x.q.firstMissing(r)
	before, decided := x.decided[r.track()][e.dims[r.dim]]
	switch {
	case x.isHidden(r):
		return false, "skipped: the account's limits come from the tier " + x.AccountTier
	case !matches:
		return false, "the route does not match"
	case missing != "" && !r.denyMissing:
		return false, fmt.Sprintf("skipped: the request has no %s", missing)
	case decided:
		return false, fmt.Sprintf("the precedence level %q already decided this dimension, with %s", before.level, quoteName(before.by))
	case leader.priority != r.priority:
		return false, quoteName(leader) + " has a higher priority"
	case leader.patternID != r.patternID:
		return false, quoteName(leader) + " has a more specific route_pattern"
	case missing != "":
		return true, fmt.Sprintf("applies and denies: the request has no %s", missing)
	case r.unlimited:
		return true, "applies: no limit"
	case r.shadow:
		return true, "applies in shadow mode: denies nothing"
	case r.always:
		return true, "applies in addition to other rules (always: true)"
	}
	return true, "applies"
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
	c := Consideration{
		Level: e.levelNames()[r.level], Of: of.String(), Name: r.name, RoutePattern: r.pattern,
		Priority: r.priority, Unlimited: r.unlimited, Shadow: r.shadow,
	}
	for _, d := range r.by {
		c.By = append(c.By, d.Label)
	}
	return c
}
