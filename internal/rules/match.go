package rules

import (
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/limit"
)

// Winner is one limit that the request has to pass.
type Winner struct {
	// Rule is the limit, with Name, Tier, OnFailure, Jitter and Shadow set.
	Rule *algorithm.Rule
	// Missing, if not empty, names a property that the request lacks. The rule has on_missing: deny,
	// so the request must be denied.
	Missing string
	// Counter is the counter's name. It is nil if a property is missing.
	Counter []byte
	// Hashed reports whether an earlier Winner is the same limit under another name of the same
	// client.
	Hashed bool
	// Former reports whether that other name dates from before two clusters merged, or before the
	// rule's `counter` changed; see [Namer.SetFormerKeys] and [FormerCounter].
	Former bool
	// Weight is the cost of the request's route under the rule's `costs`.
	Weight algorithm.Weight

	ofAccount bool
	isJoined  bool          // see joinedquotas.go
	byAddress *addressLimit // the address's own limit beside the rule; nil: none
}

// Matches holds the limits that apply to a request. The zero value is ready to use. Reuse a Matches to
// avoid allocations; [Set.Match] overwrites its contents.
type Matches struct {
	// Winners are sorted by precedence level, most specific first, and then in file order. Limits that
	// apply only under another interpretation of the path come last.
	Winners []Winner
	// CompileLimit, if not nil, replaces [CompileCallerLimit] for requests that have their own limit. It can
	// cache the results, refuse limits, and round up a window that starts at the first request.
	CompileLimit func(l limit.CallerLimit, key string) (*CallerRule, error)

	counterNames []byte      // buffer for the winners' counter names
	hashed       []byte      // the hashed name of a client whose key is a secret
	hidden       hiddenName  // by which the client's entries are found
	raisedKey    []byte      // the hash of another key, by which its raises are found
	renamed      *Matches    // the same limits under that name, if the client is counted by both; else nil
	former       *Matches    // room for the same limits under a former name
	withEntry    *Matches    // room for the limits of an unverified address's entry
	entities     [2]entity   // copies of the client and the tier
	accountTier  entity      // a copy of the account's tier
	route        route.Route // the parsed route, if a rule needed it
	candidates   []*rule     // the rules that could apply, in the order of their precedence
	chosen       []*rule     // those of one level that do apply
	sampling     bool        // the route is a sample of MatchAll, not the request's own
}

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
// gets only the limits that count by account; see [limit.ForAccount]. Use [Set.At] to leave out ended overrides.
func (s *Set) Match(req *limit.Request, m *Matches) error {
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
func (s *Set) hasOneLimitPerKey() bool {
	p := s.defaultTier.plan
	if p == nil || !p.single || s.former.any() || s.clients.table.Len() > 0 || s.raises != nil {
		return false
	}
	return p.rules[0].onlyByClient && !p.rules[0].unlimited && p.rules[0].costs == nil
}

// matchDefault makes the default tier's only rule the only winner.
func (s *Set) matchDefault(key string, m *Matches) {
	m.counterNames = append(m.counterNames[:0], s.defaultTier.counterPrefixes[0]...)
	m.counterNames = appendPart(m.counterNames, key)
	m.Winners = append(m.Winners[:0], Winner{})
	m.Winners[0].Rule = &s.defaultTier.limits[0]
	m.Winners[0].Counter = slices.Clip(m.counterNames)
}

// matchRules is Match for a request without its own limit.
func (s *Set) matchRules(req *limit.Request, m *Matches) error {
	if !req.Secret || s.namer == nil {
		return s.match(req, m, nil, nil)
	}
	m.hashed = s.namer.appendHash(m.hashed[:0], req.Key)
	if err := s.matchHashed(req, m); err != nil {
		return err
	}
	return s.matchFormer(req, m)
}

// matchHashed is Match for a client whose hashed name is m.hashed.
func (s *Set) matchHashed(req *limit.Request, m *Matches) error {
	if s.namer.names == HashedNames {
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
func (s *Set) match(req *limit.Request, m *Matches, hashed, name []byte) error {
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
		s.applyTerms(client.terms, m.Winners)
	}
	if s.raises != nil {
		s.applyRaises(&q, hashed)
	}
	if s.sharing {
		s.shareCounters(&q, hashed)
	}
	if req.Claimed && req.IP.IsValid() && (client == nil || isAnonymous(req)) { // a listed key is not fake
		m.addAddressLimits(req.IP)
	}
	if req.UnverifiedIP && s.choosesAddressEntry(req) {
		return s.addUnverifiedEntry(req, m, hashed, name)
	}
	return nil
}

// lookup returns the entities whose rules a request is searched in; nil for each that
// does not exist. It copies the client and the tier to m. The client's entry may have the
// hashed name, if there is one.
func (s *Set) lookup(req *limit.Request, hashed []byte, m *Matches) (client, tier, defaultTier *entity, err error) {
	own := &m.entities
	if s.defaultTier.exists() {
		defaultTier = &s.defaultTier
	}
	var found *customerEntry
	m.hidden.hasEntry = false
	if s.namer == nil && len(s.networks.lengths) == 0 && s.index.hiddenClients == 0 { // saves a call in most checks
		found = s.clients.table.Find(req.Key)
	} else {
		found = s.findClient(req, hashed, &m.hidden)
	}
	if found != nil {
		client = &own[0]
		s.clients.load(client, found)
	}
	var e entity
	switch {
	case req.Tier != "":
		if e = s.tiers[req.Tier]; !e.exists() {
			return nil, nil, nil, s.unknownTier(req.Tier)
		}
	case client != nil:
		e = s.tiersByHandle[client.tier] // no tier is called ""
	default:
		return nil, nil, defaultTier, nil
	}
	if e.exists() && e.origin != s.defaultTier.origin {
		own[1] = e
		tier = &own[1]
	}
	return client, tier, defaultTier, nil
}

// findClient returns the entry of the request's client, or nil. hashed is the hash of a secret key, and nil for any
// other key.
func (s *Set) findClient(req *limit.Request, hashed []byte, hidden *hiddenName) (found *customerEntry) {
	if s.choosesAddressEntry(req) {
		return nil
	}
	if hashed != nil { // it comes first: the entry is meant for those who say that the key is a secret
		found = s.clients.table.Find(string(hashed))
	}
	if found == nil && s.index.hiddenClients > 0 {
		found = s.clients.table.Find(string(hidden.of(req.Key)))
		hidden.hasEntry = found != nil
	}
	if found == nil {
		found = s.clients.table.Find(hidden.ownKey(req))
	}
	if found == nil && hashed == nil && s.mayHaveHashedEntry(req.Key) {
		var buffer [hashedNameBytes]byte
		found = s.clients.table.Find(string(s.namer.appendHash(buffer[:0], req.Key)))
	}
	if found == nil && len(s.networks.lengths) > 0 {
		id, _ := s.networks.find(req)
		found = s.clients.table.Find(id)
	}
	return found
}

// clientEntry returns the id of the entry that findClient finds, or "".
func (s *Set) clientEntry(req *limit.Request, hashed []byte) string {
	if s.choosesAddressEntry(req) {
		return ""
	}
	if hashed != nil && s.clients.has(string(hashed)) {
		return string(hashed)
	}
	var hidden hiddenName
	if s.index.hiddenClients > 0 {
		if id := hidden.of(req.Key); s.clients.has(string(id)) {
			return string(id)
		}
	}
	if s.clients.has(hidden.ownKey(req)) {
		return req.Key
	}
	if hashed == nil && s.mayHaveHashedEntry(req.Key) {
		if id := s.namer.Hash(req.Key); s.clients.has(id) {
			return id
		}
	}
	id, _ := s.networks.find(req)
	return id
}

// Forget drops all references to rules and to the request, and keeps the buffers. Otherwise
// pooled Matches would keep replaced rules in memory.
func (m *Matches) Forget() {
	all := m.Winners[:cap(m.Winners)] // an earlier Match may have had more
	for i := range all {
		w := &all[i] // field by field: clearing a slice of one costs a call
		w.Rule, w.Missing, w.Counter, w.byAddress = nil, "", nil, nil
	}
	if cap(m.candidates) > 0 {
		clear(m.candidates[:cap(m.candidates)])
		clear(m.chosen[:cap(m.chosen)])
	}
	for i := range m.entities {
		if m.entities[i].exists() {
			m.entities[i] = entity{}
		}
	}
	if m.accountTier.exists() {
		m.accountTier = entity{}
	}
	m.route.Forget()
	m.Winners, m.candidates = m.Winners[:0], m.candidates[:0]
	if m.former != nil {
		m.former.Forget()
	}
	if m.renamed != nil {
		m.renamed.Forget()
	}
	if m.withEntry != nil {
		m.withEntry.Forget()
	}
}
