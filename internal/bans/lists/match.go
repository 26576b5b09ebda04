package lists

import (
	"net/netip"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// Listing says whether a request is blocked or exempt. The zero Listing means that it is neither.
type Listing struct {
	// Kind is BlockedEntity, ExemptEntity or empty.
	Kind schema.EntityKind `json:"kind"`
	// Entry is the entry that matches. If several do, it is one of those that end last.
	Entry schema.ListEntry `json:"entry"`
}

// blockedRule is the rule that verdicts, headers and metrics name for a blocked request. It has no counters.
var blockedRule = func() *algorithm.Rule {
	r, _ := algorithm.NewRule(limit.Spec{Algorithm: limit.TokenBucket, Window: time.Second}) // the Spec is valid
	r.Name = string(schema.BlockedEntity)
	return r
}()

// IsBlockedRule reports whether r is the rule that the verdict of a blocked request names.
func IsBlockedRule(r *algorithm.Rule) bool { return r == blockedRule }

// Verdict returns the answer to a request that is blocked or exempt.
func (l *Listing) Verdict(now time.Time) limit.Verdict {
	if l.Kind != schema.BlockedEntity {
		return limit.Verdict{Allowed: true}
	}
	v := limit.Verdict{Rule: blockedRule.Public(), Reason: limit.Blocked}
	if !l.Entry.Until.IsZero() {
		v.RetryAfter = min(l.Entry.Until.Sub(now), limit.MaxWindow)
		v.ResetAfter = v.RetryAfter
	}
	return v
}

// Listing reports whether a request is blocked or exempt at the given time, and by which entry. Blocked wins
// over exempt. The request needs no Key.
func (s Lists) Listing(req *limit.Request, now time.Time) Listing {
	var m match.Matches
	s.Rules.Identify(req, &m.Customer)
	return s.Match(req, now, &m)
}

// Match is like [Lists.Listing], but does not allocate. m must have the Customer of the request, from
// [match.Table.Match] or [match.Table.Identify]. Its Winners stay as they are.
func (s Lists) Match(req *limit.Request, now time.Time, m *match.Matches) Listing {
	if found := s.searchList(schema.BlockedEntity, req, now, m); found.exists() {
		return Listing{schema.BlockedEntity, s.blocked.entryOf(found)}
	}
	if found := s.searchList(schema.ExemptEntity, req, now, m); found.exists() {
		return Listing{schema.ExemptEntity, s.exempt.entryOf(found)}
	}
	return Listing{}
}

// IsExempt reports whether an entry of exempt matches the request, even if the request is also blocked. m is as for
// [Lists.Match].
func (s Lists) IsExempt(req *limit.Request, now time.Time, m *match.Matches) bool {
	return s.searchList(schema.ExemptEntity, req, now, m).exists()
}

// search is the state of one search in one list.
type search struct {
	lists    Lists
	customer *customer.Customer // of the request, or of its Client
	blocked  bool               // the list is blocked, so a doubt counts as a match
	now      time.Time
	found    hit

	routeText   string
	route       *route.Route
	routeParsed bool
}

// hit is the result of a search: a separate entry, a row of the table, or nothing.
type hit struct {
	entry   *Entry
	row     int
	inTable bool
}

func (m hit) exists() bool { return m.inTable || m.entry != nil }

func (l *list) entryOf(m hit) schema.ListEntry {
	if m.inTable {
		return entryOfRow(l.table.rows.Row(m.row))
	}
	return m.entry.ListEntry
}

// searchList returns the entry that ends last, of those that match the request by its Key or by its Client.
func (s Lists) searchList(kind schema.EntityKind, req *limit.Request, now time.Time, m *match.Matches) hit {
	l := s.list(kind)
	if l.len() == 0 {
		return hit{}
	}
	client, rt := m.Buffers()
	q := search{lists: s, customer: &m.Customer, blocked: kind == schema.BlockedEntity, now: now, routeText: req.Route, route: rt}
	q.tryCustomer(l)
	if clientOf(req) == "" {
		return q.found
	}
	own, from := asClient(req, kind)
	client.DistrustsKeys = m.Customer.DistrustsKeys
	s.Rules.Identify(&own, client)
	q.customer = client
	q.tryCustomer(l)
	if isVisitorsNetwork(from) {
		q.tryAll(l, l.within(from, now))
	}
	return q.found
}

// tryCustomer tries the entries that may match the customer.
func (q *search) tryCustomer(l *list) {
	c := q.customer
	usesAddress := q.blocked || !c.UnverifiedIP
	usesKey := c.Key != "" && (q.blocked || !c.HasUnverifiedKey())
	if usesAddress && (l.hosts > 0 || l.byNetwork.table != nil || l.table.rows != nil) {
		q.tryAddresses(l)
	}
	if usesKey && l.byClient.Len() > 0 {
		q.try(l, l.byClient.Get(q.ownKey()))
		if l.hidden > 0 {
			q.try(l, l.byClient.Get(string(c.Hidden())))
		}
		if hashed := c.Hashed(); hashed != nil {
			q.try(l, l.byClient.Get(string(hashed)))
		}
	}
	if usesKey && l.table.rows != nil {
		q.tryClientRows(l)
	}
	if l.byAccount.Len() > 0 {
		q.try(l, l.byAccount.Get(q.findAccount()))
	}
	q.try(l, l.byRoute)
}

// tryAddresses tries the request's address, and the address in its key. A key never makes a request exempt if
// the request comes from another address, or if the key is a secret that only looks like an address.
func (q *search) tryAddresses(l *list) {
	c := q.customer
	if c.IP.IsValid() {
		q.tryAddress(l, c.SourceAddress())
	}
	if !q.blocked && (c.IP.IsValid() || c.Secret) {
		return
	}
	if addr, ok := c.OtherKeyAddress(); ok {
		q.tryAddress(l, addr)
	}
}

// tryAddress tries all networks that contain the address, because the entry of the smallest may have expired.
func (q *search) tryAddress(l *list, addr netip.Addr) {
	if l.hosts > 0 && addr.Is4() {
		q.tryIPv4Host(l, addr)
	}
	longest := addr.BitLen()
	if !q.blocked && addr.Is6() && addr == q.lists.prefix().KeyPart(addr) {
		longest = q.lists.prefix().Bits() // the request may come from any address with this prefix
	}
	if l.byNetwork.table != nil {
		eachAround(l.byNetwork.table, addr, longest, func(listed networkValue) { q.try(l, listed.entries) })
	}
	if l.table.rows == nil {
		return
	}
	index := l.table.index()
	if addr.Is4() {
		if row, ok := index.byIPv4[addr.As4()]; ok {
			q.tryRow(l, int(row))
		}
	}
	eachAround(index.byNetwork, addr, longest, func(listed networkValue) { q.tryRow(l, listed.row) })
}

// eachAround visits the networks of at most the given length that contain an address, the smallest first.
func eachAround(t prefixLookup, addr netip.Addr, longest int, visit func(networkValue)) {
	if !t.Contains(addr) {
		return
	}
	for bits := longest; bits >= 0; {
		network, listed, ok := t.LookupPrefixLPM(netip.PrefixFrom(addr, bits))
		if !ok {
			return
		}
		visit(listed)
		bits = network.Bits() - 1
	}
}

func (q *search) tryIPv4Host(l *list, addr netip.Addr) {
	var buffer [len("ip=255.255.255.255")]byte
	name := addr.AppendTo(append(buffer[:0], "ip="...))
	if e := l.entries.Get(string(name)); e != nil && q.isBetter(l, &e.ListEntry) {
		q.found = hit{entry: e}
	}
}

func (q *search) tryClientRows(l *list) {
	index := l.table.index()
	byClient := index.byClient
	if len(byClient) == 0 {
		return
	}
	if row, ok := byClient[q.ownKey()]; ok {
		q.tryRow(l, row)
	}
	if index.hidden > 0 {
		if row, ok := byClient[string(q.customer.Hidden())]; ok {
			q.tryRow(l, row)
		}
	}
	if row, ok := byClient[string(q.customer.Hashed())]; ok {
		q.tryRow(l, row)
	}
}

// tryRow tries a row that matches the request.
func (q *search) tryRow(l *list, row int) {
	m := hit{row: row, inTable: true}
	if e := l.entryOf(m); q.isBetter(l, &e) {
		q.found = m
	}
}

// try tries entries whose network, if they have one, contains the request's address.
func (q *search) try(l *list, entries []*Entry) {
	for _, e := range entries {
		if q.isBetter(l, &e.ListEntry) && q.matchesClient(e.Client) && q.matchesAccount(e.Account) && (e.route == nil || q.matchesRoute(e.route)) {
			q.found = hit{entry: e}
		}
	}
}

// isBetter reports whether an entry is active, and ends later than what the search has found so far.
func (q *search) isBetter(l *list, e *schema.ListEntry) bool {
	return !e.Expired(q.now) && (!q.found.exists() || e.Outlasts(l.entryOf(q.found)))
}

func (q *search) matchesClient(client string) bool {
	if client == "" || client == q.ownKey() {
		return true
	}
	if keyname.IsHidden(client) {
		return client == string(q.customer.Hidden())
	}
	return client == string(q.customer.Hashed())
}

// ownKey is like [customer.Customer.Own], but lets a ban match any key as it was sent.
func (q *search) ownKey() string {
	if q.blocked {
		return q.customer.Key
	}
	return q.customer.Own()
}

func (q *search) matchesAccount(account string) bool {
	return account == "" || account == q.findAccount()
}

// findAccount returns the customer's account, or "". For a ban, an unverified address leads to its entry too.
func (q *search) findAccount() string {
	c := q.customer
	if q.blocked && c.UnverifiedIP {
		verified := c.Verified()
		c = &verified
	}
	q.lists.Rules.Resolve(c)
	return c.Account
}

// matchesRoute reports whether the request's route matches a pattern. Servers may read a path in several
// ways. A request is blocked if any reading matches, in any letter case. It is exempt only if all readings match,
// and so does the path as it was written: a server that does not resolve dots serves /admin/../healthz
// below /admin.
func (q *search) matchesRoute(p *pattern) bool {
	if p.kind == route.AnyRoute {
		return true
	}
	rt := q.route
	if !q.routeParsed {
		q.routeParsed = true
		rt.Parse(q.routeText, q.lists.Rules.IgnoresPathCase())
	}
	if rt.Ambiguous {
		return q.blocked
	}
	rt.AnyCase = q.blocked
	matches := p.matches(rt)
	if rt.Written == "" || matches == q.blocked {
		return matches
	}
	parsed := *rt
	defer func() { *rt = parsed }()
	for _, path := range rt.OtherPaths {
		rt.SetPath(path)
		if p.matches(rt) == q.blocked {
			return q.blocked
		}
	}
	rt.UseWrittenPath(q.lists.Rules.IgnoresPathCase())
	return p.matches(rt)
}
