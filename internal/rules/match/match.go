package match

import (
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/limit"
)

// dimensionMask is a set of dimensions: bit i stands for the rules of a plan whose dim is i.
type dimensionMask uint32

// Match finds the limits that apply to a request and writes them to m. The request must have passed
// Validate. Match does not allocate if m was used before and the path is already normalized.
//
// Rules compete in each dimension (their `by`): by precedence level, then by priority, and then by the most
// specific pattern. A rule replaces those that it precedes, and rules that tie all apply. But only a quota replaces
// a quota, and only a rule with a route replaces a route rule of the default tier, unless the rule is unlimited or has
// a higher priority. A request without winners is not limited.
//
// The route's path must be percent-encoded, as the client sent it. If servers can interpret the path
// in several ways, the limits of all interpretations apply, each once. The error is a
// *[limit.InputError] if the tier does not exist, if the path has too many interpretations, or if they
// match too many limits.
//
// If the request has its own Limit, that limit takes the place of the rules. A request for an account as a whole
// gets only the limits that count by account; see [limit.ForAccount].
func (s *Table) Match(req *limit.Request, m *Matches) error {
	s.Identify(req, &m.Customer)
	switch {
	case req.Preflight:
		return s.matchPreflight(req, m)
	case req.Limit != nil:
		return s.matchCaller(req, m)
	case req.Key == "":
		return s.match(req, &m.Customer, nil, nil, m)
	case req.Tier == "" && !req.Secret && !req.Claimed && s.hasOneLimitPerKey() && (!s.usesAccounts || len(req.Attributes) == 0):
		s.matchDefault(req.Key, m)
		return nil
	}
	return s.matchRules(req, s.dir.resolve(&m.Customer), m)
}

// hasOneLimitPerKey reports whether every request without a tier gets the same single limit, counted
// by its key. Such requests need no search.
func (s *Table) hasOneLimitPerKey() bool {
	p := s.tiers.defaultTier.plan
	if p == nil || !p.single || s.former.Any() || s.dir.clients.table.Len() > 0 || s.raises != nil {
		return false
	}
	return p.rules[0].onlyByClient && !p.rules[0].unlimited && p.rules[0].costs == nil
}

// matchDefault makes the default tier's only rule the only winner.
func (s *Table) matchDefault(key string, m *Matches) {
	m.counterNames = append(m.counterNames[:0], s.tiers.defaultTier.stems[0]...)
	m.counterNames = counter.AppendPart(m.counterNames, key)
	m.Winners = append(m.Winners[:0], Winner{})
	m.Winners[0].Rule = &s.tiers.defaultTier.limits[0]
	m.Winners[0].Counter = slices.Clip(m.counterNames)
}

// matchRules is Match for a request without its own limit. entry is that of m.Customer, or nil.
func (s *Table) matchRules(req *limit.Request, entry *customerEntry, m *Matches) error {
	if !req.Secret || s.dir.keys.Namer == nil {
		return s.match(req, &m.Customer, entry, nil, m)
	}
	if err := s.matchHashed(req, entry, m); err != nil {
		return err
	}
	return s.matchFormer(req, entry, m)
}

// matchHashed is matchRules for a client that is counted by its hashed name.
func (s *Table) matchHashed(req *limit.Request, entry *customerEntry, m *Matches) error {
	c := &m.Customer
	if s.Names() == customer.HashedNames {
		return s.match(req, c, entry, c.Hashed(), m)
	}
	if err := s.match(req, c, entry, nil, m); err != nil {
		return err
	}
	if m.renamed == nil {
		m.renamed = new(Matches)
	}
	if err := s.match(req, c, entry, c.Hashed(), m.renamed); err != nil {
		return err
	}
	m.addRenamed()
	return nil
}

// match is Match for a customer with this entry, which may be nil. It is counted by the given name; nil: by its key.
func (s *Table) match(req *limit.Request, c *customer.Customer, entry *customerEntry, name []byte, m *Matches) error {
	m.Winners, m.counterNames, m.candidates = m.Winners[:0], m.counterNames[:0], m.candidates[:0]
	client, tier, defaultTier, err := s.lookup(req, entry, m)
	if err != nil {
		return err
	}
	var q search // a composite literal would be built elsewhere and copied, which stalls the CPU
	q.req = req
	q.name = name
	q.m = m
	q.ignoreCase = s.ignoreCase
	if s.usesAccounts || req.Key == "" {
		q.account = c.Account
	}
	if q.account != "" {
		if err := s.searchWithAccount(&q, client, tier, defaultTier); err != nil {
			return err
		}
	} else {
		if client != nil || tier != nil {
			q.searchEntity(client)
			q.searchEntity(tier)
		}
		q.searchEntity(defaultTier)
		if q.routeParsed && m.route.HasOtherReadings() {
			if err := q.addOtherReadings(&steps{{entity: client}, {entity: tier}, {entity: defaultTier}}); err != nil {
				return err
			}
		}
	}
	if n := len(m.Winners); n > limit.MaxLimits { // see schema.MaxEntityLimits
		return &limit.InputError{Field: "key", Problem: fmt.Sprintf("has %d limits for this request; at most %d are allowed", n, limit.MaxLimits)}
	}
	if client != nil && client.hasTerms {
		s.tiers.applyTerms(client.terms, m.Winners)
	}
	if s.raises != nil {
		m.applyRaises(s.raisesToApply().ForCheck(c))
	}
	if s.sharing {
		m.chargeOnce()
		q.addFormerCounters(s, c)
	}
	if req.Claimed && req.IP.IsValid() && (client == nil || customer.IsAnonymous(req)) { // a listed key is not fake
		m.addAddressLimits(req.IP)
	}
	if c.UnverifiedIP && s.dir.choosesAddressEntry(c) {
		return s.addUnverifiedEntry(req, c, name, m)
	}
	return nil
}

// lookup returns the entities whose rules a request is searched in; nil for each that
// does not exist. It copies the client and the tier to m.
func (s *Table) lookup(req *limit.Request, entry *customerEntry, m *Matches) (client, tier, defaultTier *entity, err error) {
	own := &m.entities
	if s.tiers.defaultTier.exists() {
		defaultTier = &s.tiers.defaultTier
	}
	if entry != nil {
		client = &own[0]
		s.dir.clients.load(client, entry)
	}
	var e entity
	switch {
	case req.Tier != "":
		if e = s.tiers.byName[req.Tier]; !e.exists() {
			return nil, nil, nil, s.tiers.unknownTier(req.Tier)
		}
	case client != nil:
		e = s.tiers.byHandle[client.tier] // no tier is called ""
	default:
		return nil, nil, defaultTier, nil
	}
	if e.exists() && e.origin != s.tiers.defaultTier.origin {
		own[1] = e
		tier = &own[1]
	}
	return client, tier, defaultTier, nil
}

func errAmbiguousPath() error {
	return &limit.InputError{Field: "route", Problem: `has a path that servers can interpret in too many ways; use fewer of \, ;, %2F and dots`}
}

// addOtherReadings adds the limits that other readings of the path have.
func (q *search) addOtherReadings(entities *steps) error {
	m := q.m
	if m.route.Ambiguous {
		return errAmbiguousPath()
	}
	for range m.route.OtherReadings {
		q.addReading(entities)
	}
	if n := len(m.Winners); n > limit.MaxLimits {
		return &limit.InputError{Field: "route", Problem: fmt.Sprintf(`has a path that servers can interpret in several ways, which together match %d limits; at most %d are allowed: write it without \, ;, %%2F, // and dots`, n, limit.MaxLimits)}
	}
	return nil
}

// addReading searches the entities for the current reading of the path, and adds its new limits.
func (q *search) addReading(entities *steps) {
	m, before := q.m, len(q.m.Winners)
	m.candidates = m.candidates[:0]
	next := search{req: q.req, name: q.name, account: q.account, routeParsed: true, m: m}
	next.searchSteps(entities)
	all := m.Winners[:before]
	for _, w := range m.Winners[before:] {
		if i := slices.IndexFunc(all, func(had Winner) bool { return had.Rule == w.Rule }); i >= 0 {
			all[i].Weight = max(all[i].Weight, w.Weight)
		} else {
			all = append(all, w)
		}
	}
	m.Winners = all
}
