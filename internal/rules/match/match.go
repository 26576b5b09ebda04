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
	switch {
	case req.Preflight:
		return s.matchPreflight(req, m)
	case req.Limit != nil:
		return s.matchCaller(req, m)
	case req.Key == "":
		return s.match(req, m, nil, nil)
	case req.Secret:
		return s.matchRules(req, m)
	case req.Tier == "" && !req.Claimed && s.hasOneLimitPerKey() && (!s.usesAccounts || len(req.Attributes) == 0):
		s.matchDefault(req.Key, m)
		return nil
	}
	return s.match(req, m, nil, nil)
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

// matchRules is Match for a request without its own limit.
func (s *Table) matchRules(req *limit.Request, m *Matches) error {
	if !req.Secret || s.dir.keys.Namer == nil {
		return s.match(req, m, nil, nil)
	}
	m.hashed = s.dir.keys.Namer.AppendHash(m.hashed[:0], req.Key)
	if err := s.matchHashed(req, m); err != nil {
		return err
	}
	return s.matchFormer(req, m)
}

// matchHashed is Match for a client whose hashed name is m.hashed.
func (s *Table) matchHashed(req *limit.Request, m *Matches) error {
	if s.Names() == customer.HashedNames {
		return s.match(req, m, m.hashed, m.hashed)
	}
	if err := s.match(req, m, m.hashed, nil); err != nil {
		return err
	}
	if m.renamed == nil {
		m.renamed = new(Matches)
	}
	if err := s.match(req, m.renamed, m.hashed, m.hashed); err != nil {
		return err
	}
	m.addRenamed()
	return nil
}

// match is Match for a client that may also have its entry under a hashed name, and that is counted
// by the given name; nil: by its key.
func (s *Table) match(req *limit.Request, m *Matches, hashed, name []byte) error {
	m.Winners, m.counterNames, m.candidates = m.Winners[:0], m.counterNames[:0], m.candidates[:0]
	client, tier, defaultTier, err := s.lookup(req, hashed, m)
	if err != nil {
		return err
	}
	var q search // a composite literal would be built elsewhere and copied, which stalls the CPU
	q.req = req
	q.name = name
	q.m = m
	q.ignoreCase = s.ignoreCase
	if s.usesAccounts || req.Key == "" {
		q.account = accountOf(req, client)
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
		q.applyRaises(s.raisesToApply(), hashed)
	}
	if s.sharing {
		m.chargeOnce()
		q.addFormerCounters(s, hashed)
	}
	if req.Claimed && req.IP.IsValid() && (client == nil || customer.IsAnonymous(req)) { // a listed key is not fake
		m.addAddressLimits(req.IP)
	}
	if req.UnverifiedIP && s.dir.choosesAddressEntry(req) {
		return s.addUnverifiedEntry(req, m, hashed, name)
	}
	return nil
}

// lookup returns the entities whose rules a request is searched in; nil for each that
// does not exist. It copies the client and the tier to m. The client's entry may have the
// hashed name, if there is one.
func (s *Table) lookup(req *limit.Request, hashed []byte, m *Matches) (client, tier, defaultTier *entity, err error) {
	own := &m.entities
	if s.tiers.defaultTier.exists() {
		defaultTier = &s.tiers.defaultTier
	}
	var found *customerEntry
	m.names.HasHiddenEntry = false
	if s.dir.keys.Namer == nil && len(s.dir.networks.lengths) == 0 && s.dir.hiddenClients == 0 { // saves a call in most checks
		found = s.dir.clients.table.Find(req.Key)
	} else {
		found, _ = s.dir.findClient(req, hashed, &m.names)
	}
	if found != nil {
		client = &own[0]
		s.dir.clients.load(client, found)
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
