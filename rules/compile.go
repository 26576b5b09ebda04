package rules

import (
	"encoding/binary"
	"slices"
	"unique"

	"github.com/ringlimit/ringlimit/internal/rules/customer"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules/descriptor"
)

// entity is a compiled tier, client or domain. It is immutable; the zero entity stands for none.
// Entities are stored by value, and have all that a search reads besides the plan: with thousands
// of clients, each further pointer is a cache miss.
type entity struct {
	*plan
	limits  []limit.Rule          // of plan.rules; the zero Rule for an unlimited one
	tier    unique.Handle[string] // the tier's own name, or the name of the client's tier, "" for none
	terms   *terms                // of a client or account; nil if it has none
	account string                // that a client's key belongs to
	*origin
}

// origin is the part of an entity that a search seldom reads. Two tiers are the same if
// their origins are. Customers with equal rules share an origin.
type origin struct {
	template        []byte             // the canonical body, but with an empty account; see entity.body
	secret          bool               // for a client: to be kept under a hash; see HashingNames
	counterPrefixes []string           // for a tier: start of each rule's counter names, up to the values
	byAddress       []*addressLimit    // for a tier: the limit beside each rule; nil if there are none
	domain          *descriptor.Domain // nil for a tier or client
	regions         []Region           // of their list
	listed          *listEntry         // of an entry of blocked or exempt
	warnings        []string
	foreignPatterns []foreignPattern // route patterns in the syntax of another gateway
}

func (e entity) exists() bool { return e.plan != nil }

// body returns the canonical JSON. Do not change it.
func (e entity) body() []byte { return customer.WithAccount(e.template, e.account) }

func (e entity) tierName() string { return e.tier.Value() }

// counting yields the rules that count requests, and whether each has on_missing: deny.
func (e entity) counting(yield func(r *limit.Rule, denyMissing bool) bool) {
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
	dims   []dimension
	levels [2]level // the most specific first
	inline inlineRule
	rules  []*rule // in the file's order
	client bool    // of a client, not a tier
	single bool    // there is one rule, and it has no pattern

	hasTerms   bool // entity.terms is set
	hasAccount bool // entity.account is set

	accountDims dimensionMask // of the account rules
}

// inlineRule holds a plan's first rule and dimension inside the plan. Most clients have only one,
// and choosing it then reads one piece of memory instead of several in turn.
type inlineRule struct {
	dims  [1]dimension
	plain [1]*rule
	rule  rule
}

// level holds the rules of one level, by the kind of their pattern.
type level struct {
	dims       [tracks]dimensionMask // that enforced rules have, and that any rules have
	*patterned                       // nil: no rule has a pattern
	plain      []*rule               // rules without a pattern
}

// patterned holds the rules of a level that have a pattern.
type patterned struct {
	paths    *route.Tree[*rule] // nil: no pattern is a path
	byName   map[string][]*rule // by the name of the route
	anyRoute []*rule            // the pattern is "*"
}

// rule holds what a search needs to choose a rule and to name its counter.
type rule struct {
	priority     int32
	patternID    int32 // equal for equal patterns of the entity
	index        int32 // index in plan.rules
	dim          uint8 // index in plan.dims
	level        uint8 // index in plan.levels
	topPriority  bool  // no rule of its level and dimension has a higher priority
	shadow       bool
	denyMissing  bool // on_missing is deny
	unlimited    bool
	onlyByClient bool // it counts by the client and nothing else
	always       bool
	ofAccount    bool // see isAccountRule

	by        []property
	nameParts string // the part of its counter names that appendNameParts makes
	pattern   string // as written; empty: none
	name      string
	shared    *sharedCounter // nil: it has no `counter`
	costs     *costTable     // nil: it has no `costs`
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
		key = appendPart(key, r.nameParts)
		key = appendPart(key, r.pattern)
		key = appendPart(key, r.counterName())
		key = appendPart(key, r.costsKey())
		key = binary.AppendVarint(key, int64(r.priority))
		key = append(key, r.level, flags(r.shadow, r.denyMissing, r.always, r.unlimited))
	}
	return key
}

func flags(list ...bool) (set byte) {
	for i, f := range list {
		if f {
			set |= 1 << i
		}
	}
	return set
}

// compile compiles a draft without problems.
func (r *reader) compile(ed *entityDraft) entity {
	switch ed.name.Kind {
	case DomainEntity:
		return ed.compileDomain()
	case RegionsEntity:
		return ed.compileRegions()
	case BlockedEntity, ExemptEntity:
		return ed.compileListEntry()
	}
	tier := ed.tier
	if ed.name.Kind == TierEntity {
		tier = ed.name.Name
	}
	e := entity{plan: ed.plan(), limits: make([]limit.Rule, len(ed.rules)), tier: unique.Make(tier), origin: &origin{template: ed.render(), secret: ed.secret}}
	e.counterPrefixes, e.byAddress = counterPrefixes(ed.name, e.rules), ed.addressLimits()
	e.terms = ed.terms()
	e.account = ed.account
	for i, d := range ed.rules {
		if !d.unlimited {
			if d.counter == "" || slices.ContainsFunc(d.by, isClient) { // otherwise clients share the counter
				d.rule = onBillingDay(d.rule, ed.billingDay)
			}
			e.limits[i] = d.limit(ed.name)
		}
	}
	for _, m := range ed.foreignPatterns {
		e.foreignPatterns = append(e.foreignPatterns, m)
		e.warnings = append(e.warnings, m.warning())
	}
	before := len(r.warnings)
	ed.warn(&e)
	for _, w := range r.warnings[before:] {
		e.warnings = append(e.warnings, w.String())
	}
	return e
}

// plan compiles everything but the limits.
func (ed *entityDraft) plan() *plan {
	p := &plan{client: ed.name.Kind == ClientEntity, hasTerms: ed.hasTerms(), hasAccount: ed.account != ""}
	p.dims = p.inline.dims[:0]
	p.levels[levelOf(ed.name, "")].plain = p.inline.plain[:0]
	texts := map[string]int32{}
	for i, d := range ed.rules {
		if ed.ignoreCase {
			ed.patterns[i] = ed.patterns[i].ToLower()
		}
		c := p.newRule()
		*c = d.compile()
		c.costs = d.compileCosts(ed.ignoreCase)
		c.index, c.patternID = int32(i), numberOf(texts, ed.patterns[i].Text)
		c.dim, c.level = p.dimensionIndex(d.dimension()), levelOf(ed.name, d.pattern)
		p.levels[c.level].add(c, ed.patterns[i])
		p.rules = append(p.rules, c)
		if c.ofAccount {
			p.accountDims |= 1 << c.dim
		}
	}
	p.markTopPriority()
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

func levelOf(name EntityName, pattern string) uint8 {
	if pattern == "" && name != (EntityName{TierEntity, DefaultTier}) {
		return 1
	}
	return 0
}

func numberOf(texts map[string]int32, text string) int32 {
	n, known := texts[text]
	if !known {
		n = int32(len(texts))
		texts[text] = n
	}
	return n
}

// dimensionIndex returns the index of a dimension in the plan, and adds it if it is new.
func (p *plan) dimensionIndex(dim dimension) uint8 {
	i := slices.Index(p.dims, dim)
	if i < 0 {
		i = len(p.dims)
		p.dims = append(p.dims, dim)
	}
	return uint8(i)
}

func (l *level) add(r *rule, p route.Pattern) {
	bit := dimensionMask(1) << r.dim
	l.dims[trackAll] |= bit
	if !r.shadow {
		l.dims[trackEnforced] |= bit
	}
	l.addByPattern(r, p)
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
		}
		l.paths.Insert(p, r)
	}
}

// markTopPriority marks the rules that no later one can beat: patterns are tried from the most
// specific on, and no other rule has a higher priority.
func (p *plan) markTopPriority() {
	type contest struct{ level, dim uint8 }
	top := map[contest]int32{}
	for _, r := range p.rules {
		c := contest{r.level, r.dim}
		if t, known := top[c]; !known || r.priority > t {
			top[c] = r.priority
		}
	}
	for _, r := range p.rules {
		r.topPriority = r.priority == top[contest{r.level, r.dim}]
	}
}

// compile returns the rule without its place in the plan.
func (d *ruleDraft) compile() rule {
	return rule{
		name: d.name, pattern: d.pattern, by: d.by, priority: d.priority,
		shadow: d.shadow, denyMissing: d.deny, unlimited: d.unlimited, always: d.always,
		onlyByClient: len(d.by) == 1 && d.by[0].kind == byClient,
		nameParts:    string(appendNameParts(nil, d.name, d.spec.Algorithm, d.by)),
		shared:       d.sharedCounter(),
		ofAccount:    isAccountRule(d.by),
	}
}

// limit returns the rule's limit, complete with the fields that limit.NewRule does not set.
func (d *ruleDraft) limit(of EntityName) limit.Rule {
	l := *d.rule
	l.Name, l.Tier, l.OnFailure, l.Jitter, l.Shadow = d.name, ruleTier(of), d.onFailure, d.jitter, d.shadow
	l.PerRequest, l.Estimate = d.perRequest, d.estimate
	l.PerAddress = isAddressRule(d.by)
	d.addBlock(&l)
	return l
}

// ruleTier returns the Tier of an entity's limit.Rules. Metrics have it as a label, so it
// must not contain a client's id: for a client's own rules it is empty.
func ruleTier(of EntityName) string {
	if of.Kind == ClientEntity {
		return ""
	}
	return of.Name
}

// warn warns of what is allowed but probably a mistake.
func (ed *entityDraft) warn(e *entity) {
	for i, d := range ed.rules {
		d.warnOfSmallCounter()
		d.warnOfHighCosts()
		d.warnOfMethodLists(ed.patterns[i])
		for k, other := range e.rules {
			if k != i && e.rules[i].whyWithoutEffect(other) != "" {
				d.warn(d.start, d.path, "%s", e.rules[i].whyWithoutEffect(other))
				break
			}
		}
	}
}

// whyWithoutEffect says why the rule has no effect beside the other one, or returns "".
func (r *rule) whyWithoutEffect(other *rule) string {
	if other.dim != r.dim || other.level != r.level || other.patternID != r.patternID {
		return ""
	}
	switch {
	case other.priority > r.priority && (r.shadow || !other.shadow):
		return "never applies: " + quoteName(other) + " has the same route_pattern and by, and a higher priority"
	case other.priority == r.priority && r.unlimited && !other.unlimited && !other.shadow:
		return "lifts no limit: " + quoteName(other) + " has the same route_pattern, by and priority, and still applies"
	}
	return ""
}
