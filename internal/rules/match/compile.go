package match

import (
	"encoding/binary"
	"slices"
	"unique"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules/customertable"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// entity is a compiled tier, client or domain. It is immutable; the zero entity stands for none.
// Entities are stored by value, and have all that a search reads besides the plan: with thousands
// of clients, each further pointer is a cache miss.
type entity struct {
	*plan
	limits  []algorithm.Rule      // of plan.rules; the zero Rule for an unlimited one
	tier    unique.Handle[string] // the tier's own name, or the name of the client's tier, "" for none
	terms   *terms                // of a client or account; nil if it has none
	account string                // that a client's key belongs to
	*origin
}

// origin is the part of an entity that a search seldom reads. Two tiers are the same if
// their origins are. Customers with equal rules share an origin.
type origin struct {
	template        []byte             // the canonical body, but with an empty account; see entity.body
	secret          bool               // for a client: to be kept under a hash; see Editor.RenameClients
	stems           []string           // for a tier: of each rule's counters
	byAddress       []*addressLimit    // for a tier: the limit beside each rule; nil if there are none
	domain          *descriptor.Domain // nil for a tier or client
	regions         []schema.Region    // of their list
	warnings        []string
	foreignPatterns []schema.ForeignPattern // route patterns in the syntax of another gateway
}

func (e entity) exists() bool { return e.plan != nil }

// body returns the canonical JSON. Do not change it.
func (e entity) body() []byte { return customertable.WithAccount(e.template, e.account) }

func (e entity) tierName() string { return e.tier.Value() }

// counting yields the rules that count requests, and whether each has on_missing: deny.
func (e entity) counting(yield func(r *algorithm.Rule, denyMissing bool) bool) {
	for i, r := range e.rules {
		if !r.unlimited && !yield(&e.limits[i], r.denyMissing) {
			return
		}
	}
	if e.domain == nil {
		return
	}
	for entry := range e.domain.Entries() {
		l := entry.Limit
		if l != nil && !l.Unlimited && !yield(l.Rule, false) {
			return
		}
	}
}

// plan holds what a search reads of an entity's rules: everything but their limits. It is
// immutable. Entities that differ only in their limits share a plan, so ten thousand
// clients with a limit each need few plans, which stay in the processor's caches.
type plan struct {
	levels [2]level // the most specific first
	inline inlineRule
	rules  []*rule // in the file's order
	client bool    // of a client, not a tier
	single bool    // there is one rule, and it has no pattern

	hasTerms   bool // entity.terms is set
	hasAccount bool // entity.account is set

	accountDims dimensionMask     // of the account rules
	shared      []*counter.Shared // of the rules that have one
}

// inlineRule holds a plan's first rule inside the plan. Most clients have only one,
// and choosing it then reads one piece of memory instead of several in turn.
type inlineRule struct {
	plain [1]*rule
	rule  rule
}

// level holds the rules of one level, by the kind of their pattern.
type level struct {
	*patterned         // nil: no rule has a pattern
	plain      []*rule // rules without a pattern
}

// patterned holds the rules of a level that have a pattern.
type patterned struct {
	paths    *route.Tree[*rule] // nil: no pattern is a path
	byName   map[string][]*rule // by the name of the route
	anyRoute []*rule            // the pattern is "*"

	firstPath *rule
	mixed     bool // not all paths have rules like firstPath, so the most specific one may not decide alone
}

// rule holds what a search needs to choose a rule and to name its counter.
type rule struct {
	priority     int32
	patternID    int32 // equal for patterns of the entity that differ at most in letter case
	index        int32 // index in plan.rules
	dim          uint8 // the number of its dimension among those of the plan
	level        uint8 // index in plan.levels
	quota        bool  // its window is at least quotaWindow
	guardsRoute  bool  // it is a limit of the default tier for some routes
	shadow       bool
	denyMissing  bool // on_missing is deny
	unlimited    bool
	onlyByClient bool // it counts by the client and nothing else
	always       bool
	ofAccount    bool // see schema.IsAccountRule

	dimension schema.Dimension
	by        []schema.Property
	rulePart  string // see counter.RulePart
	ownStem   string // of its counters, if it is a client's own rule
	pattern   string // as written; empty: none
	name      string
	shared    *counter.Shared // nil: its counters are its own
	costs     *costTable      // nil: it has no `costs`
}

// newRule returns memory for the plan's next rule.
func (p *plan) newRule() *rule {
	if len(p.rules) == 0 {
		return &p.inline.rule
	}
	return new(rule)
}

// key returns the same bytes for equal plans only.
func (p *plan) key() []byte {
	key := []byte{flags(p.client, p.hasTerms, p.hasAccount)}
	for _, r := range p.rules {
		key = counter.AppendPart(key, r.rulePart)
		key = counter.AppendPart(key, r.pattern)
		key = counter.AppendPart(key, r.sharedStem())
		if r.shared != nil {
			key = counter.AppendPart(key, r.shared.QuotaStem)
			key = append(key, flags(r.shared.IsQuota))
		}
		key = counter.AppendPart(key, r.costsKey())
		key = binary.AppendVarint(key, int64(r.priority))
		key = append(key, r.level, r.flags())
	}
	return key
}

func (r *rule) flags() byte {
	return flags(r.shadow, r.denyMissing, r.always, r.unlimited, r.quota, r.guardsRoute)
}

func flags(list ...bool) (set byte) {
	for i, f := range list {
		if f {
			set |= 1 << i
		}
	}
	return set
}

// compileBody reads and compiles the body of an entity. See Editor.CopyIgnoringCase for ignoreCase.
func compileBody(name schema.EntityName, body []byte, ignoreCase bool) (entity, []schema.Problem) {
	ed, problems := schema.ReadBody(name, body, ignoreCase)
	if len(problems) > 0 {
		return entity{}, problems
	}
	return compileEntity(ed), nil
}

// compileEntity compiles an entity that package schema has checked. The plan of a domain or of the regions has no rules.
func compileEntity(ed *schema.Entity) entity {
	switch ed.Name.Kind {
	case schema.DomainEntity:
		domain := descriptor.NewDomain(ed.Name.Name, ed.Entries)
		return entity{plan: new(plan), origin: &origin{template: ed.Template, domain: domain, warnings: ed.Warnings}}
	case schema.RegionsEntity:
		return entity{plan: new(plan), origin: &origin{template: ed.Template, regions: ed.Regions}}
	}
	tier := ed.Tier
	if ed.Name.Kind == schema.TierEntity {
		tier = ed.Name.Name
	}
	e := entity{plan: compilePlan(ed), limits: make([]algorithm.Rule, len(ed.Rules)), tier: unique.Make(tier), origin: &origin{template: ed.Template, secret: ed.Secret}}
	e.stems, e.byAddress = stemsOf(ed.Name, e.rules), addressLimitsOf(ed)
	e.terms = compileTerms(ed)
	e.account = ed.Account
	for i, d := range ed.Rules {
		if !d.Unlimited {
			if d.Counter == "" || slices.ContainsFunc(d.By, isClient) { // otherwise clients share the counter
				d.Limit = onBillingDay(d.Limit, ed.BillingDay)
			}
			e.limits[i] = limitOf(d, ed.Name)
		}
	}
	e.foreignPatterns = ed.ForeignPatterns
	e.warnings = ed.Warnings
	return e
}

// compilePlan compiles everything but the limits.
func compilePlan(ed *schema.Entity) *plan {
	p := &plan{client: ed.Name.Kind == schema.ClientEntity, hasTerms: hasTerms(ed), hasAccount: ed.Account != ""}
	p.levels[levelOf(ed.Name, "")].plain = p.inline.plain[:0]
	texts := map[string]int32{}
	dimensions := map[schema.Dimension]int32{}
	for i, d := range ed.Rules {
		c := p.newRule()
		*c = compileRule(d, ed.Name)
		c.costs = compileCosts(d.Costs)
		if p.client {
			c.ownStem = c.stemIn("")
		}
		c.index, c.patternID = int32(i), numberOf(texts, d.Pattern.ToLower().Text)
		c.dim, c.level = uint8(numberOf(dimensions, d.Dimension)), levelOf(ed.Name, d.RoutePattern)
		c.guardsRoute = isDefaultTier(ed.Name) && !c.coversAllRoutes() && !c.unlimited
		p.levels[c.level].addByPattern(c, d.Pattern)
		p.rules = append(p.rules, c)
		if c.shared != nil {
			p.shared = append(p.shared, c.shared)
		}
		if c.ofAccount {
			p.accountDims |= 1 << c.dim
		}
	}
	p.single = len(p.rules) == 1 && p.rules[0].pattern == ""
	return p
}

// levelNames returns the names of the entity's levels, the most specific first. The tier
// "default" is one level, whether or not its rules have patterns.
func (e *entity) levelNames() [2]string {
	switch {
	case e.client:
		return [2]string{"client and route", "client"}
	case e.tierName() == DefaultTier:
		return [2]string{DefaultTier}
	}
	return [2]string{"tier and route", "tier"}
}

func isDefaultTier(name schema.EntityName) bool {
	return name == schema.EntityName{Kind: schema.TierEntity, Name: DefaultTier}
}

func levelOf(name schema.EntityName, pattern string) uint8 {
	if pattern == "" && !isDefaultTier(name) {
		return 1
	}
	return 0
}

// numberOf numbers the keys in the order in which they first appear.
func numberOf[K comparable](numbers map[K]int32, key K) int32 {
	n, known := numbers[key]
	if !known {
		n = int32(len(numbers))
		numbers[key] = n
	}
	return n
}

func (l *level) addByPattern(r *rule, p route.Pattern) {
	if r.pattern == "" {
		l.plain = append(l.plain, r)
		return
	}
	if l.patterned == nil {
		l.patterned = &patterned{}
	}
	switch p.Kind {
	case route.NeverMatches:
	case route.AnyRoute:
		l.anyRoute = append(l.anyRoute, r)
	case route.RouteName:
		if l.byName == nil {
			l.byName = map[string][]*rule{}
		}
		l.byName[r.pattern] = append(l.byName[r.pattern], r)
	default:
		if l.paths == nil {
			l.paths = new(route.Tree[*rule])
			l.firstPath = r
		}
		l.mixed = l.mixed || !r.isLike(l.firstPath)
		l.paths.Insert(p, r, r.effect())
	}
}

func (r *rule) effect() route.Effect {
	switch {
	case r.shadow:
		return route.Observes
	case r.unlimited:
		return route.Lifts
	}
	return route.Limits
}

// compileRule returns the rule without its place in the plan.
func compileRule(d *schema.Rule, of schema.EntityName) rule {
	rulePart := rulePartOf(d.Name, d.Spec.Algorithm, nameSuffix(of, d, &d.Spec), d.By)
	return rule{
		name: d.Name, pattern: d.RoutePattern, by: d.By, priority: d.Priority,
		shadow: d.Shadow, denyMissing: d.DenyMissing, unlimited: d.Unlimited, always: d.Always,
		onlyByClient: len(d.By) == 1 && d.By[0].Kind == schema.ByClient,
		rulePart:     rulePart,
		shared:       sharedCounterOf(d, of, rulePart),
		ofAccount:    schema.IsAccountRule(d.By),
		dimension:    d.Dimension,
		quota:        lengthOf(d.Spec) >= quotaWindow,
	}
}

// limitOf returns the rule's limit, complete with the fields that algorithm.NewRule does not set.
func limitOf(d *schema.Rule, of schema.EntityName) algorithm.Rule {
	l := *d.Limit
	l.Name, l.Tier, l.OnFailure, l.Jitter, l.Shadow = d.Name, ruleTier(of), d.OnFailure, d.Jitter, d.Shadow
	l.PerRequest, l.Estimate = d.PerRequest, d.Estimate
	l.PerAddress = schema.IsAddressRule(d.By)
	if d.BlockFor > 0 {
		_ = l.SetBlockFor(d.BlockFor) // package schema has reported any error
	}
	return l
}

// ruleTier returns the Tier of an entity's limit.Rules. Metrics have it as a label, so it
// must not contain a client's id: for a client's own rules it is empty.
func ruleTier(of schema.EntityName) string {
	if of.Kind == schema.ClientEntity {
		return ""
	}
	return of.Name
}
