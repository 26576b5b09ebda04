package rules

import (
	"net/netip"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/base/keyname"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// Listing says whether a request is blocked or exempt. The zero Listing means that it is neither.
type Listing struct {
	// Kind is BlockedEntity, ExemptEntity or empty.
	Kind EntityKind `json:"kind"`
	// Entry is the entry that matches. If several do, it is one of those that end last.
	Entry ListEntry `json:"entry"`
}

// blockedRule is the rule that verdicts, headers and metrics name for a blocked request. It has no counters.
var blockedRule = func() *algorithm.Rule {
	r, _ := algorithm.NewRule(limit.Spec{Algorithm: limit.TokenBucket, Window: time.Second}) // the Spec is valid
	r.Name = string(BlockedEntity)
	return r
}()

// IsBlockedRule reports whether r is the rule that the verdict of a blocked request names.
func IsBlockedRule(r *algorithm.Rule) bool { return r == blockedRule }

// Verdict returns the answer to a request that is blocked or exempt.
func (l *Listing) Verdict(now time.Time) limit.Verdict {
	if l.Kind != BlockedEntity {
		return limit.Verdict{Allowed: true}
	}
	v := limit.Verdict{Rule: blockedRule.Public(), Reason: limit.Blocked}
	if !l.Entry.Until.IsZero() {
		v.RetryAfter = min(l.Entry.Until.Sub(now), limit.MaxWindow)
		v.ResetAfter = v.RetryAfter
	}
	return v
}

// HasLists reports whether blocked or exempt has any entry.
func (s *Set) HasLists() bool { return s.hasLists }

// Listing reports whether a request is blocked or exempt at the given time, and by which entry. Blocked wins
// over exempt. The request needs no Key. [Set.Match] does not look at these lists.
func (s *Set) Listing(req *limit.Request, now time.Time) Listing {
	return s.MatchLists(req, now, new(Matches))
}

// MatchLists is like [Set.Listing], but uses the buffers of m to avoid allocations. It leaves m.Winners alone.
func (s *Set) MatchLists(req *limit.Request, now time.Time, m *Matches) Listing {
	if found := s.searchList(BlockedEntity, req, now, m); found.exists() {
		return Listing{BlockedEntity, s.blocked.entryOf(found)}
	}
	if found := s.searchList(ExemptEntity, req, now, m); found.exists() {
		return Listing{ExemptEntity, s.exempt.entryOf(found)}
	}
	return Listing{}
}

// IsExempt reports whether an entry of exempt matches the request, even if the request is also blocked. It
// uses m as [Set.MatchLists] does.
func (s *Set) IsExempt(req *limit.Request, now time.Time, m *Matches) bool {
	return s.searchList(ExemptEntity, req, now, m).exists()
}

// listSearch is the state of one search in one list. Its methods must let none of its pointers escape to the
// heap. The compiler does not tell the fields apart, so every check would then allocate its request.
type listSearch struct {
	search
	set     *Set
	blocked bool // the list is blocked, so a doubt counts as a match
	now     time.Time
	found   listMatch
}

// listMatch is the result of a search: a separate entry, a row of the table, or nothing.
type listMatch struct {
	entry   *listEntry
	row     int
	inTable bool
}

func (m listMatch) exists() bool { return m.inTable || m.entry != nil }

func (l *list) entryOf(m listMatch) ListEntry {
	if m.inTable {
		return entryOfRow(l.table.rows.Row(m.row))
	}
	return m.entry.ListEntry
}

// searchList returns the entry that ends last, of those that match the request by its Key or by its Client.
func (s *Set) searchList(kind EntityKind, req *limit.Request, now time.Time, m *Matches) listMatch {
	if s.list(kind).len() == 0 {
		return listMatch{}
	}
	found := s.improveMatch(listMatch{}, kind, req, nil, now, m)
	if clientOf(req) == "" {
		return found
	}
	own, from := asClient(req, kind)
	var within []listMatch
	if isVisitorsNetwork(from) {
		within = s.list(kind).within(from, now)
	}
	return s.improveMatch(found, kind, &own, within, now, m)
}

// improveMatch returns the entry that ends last, of found and those that match the request by its Key. The networks
// of the entries in within count as matching.
func (s *Set) improveMatch(found listMatch, kind EntityKind, req *limit.Request, within []listMatch, now time.Time, m *Matches) listMatch {
	l := s.list(kind)
	q := listSearch{
		search:  search{req: req, m: m, ignoreCase: s.ignoreCase},
		set:     s,
		blocked: kind == BlockedEntity,
		now:     now,
		found:   found,
	}
	usesAddress := q.blocked || !req.UnverifiedIP
	usesKey := q.blocked || !hasUnverifiedKey(req)
	if usesAddress && (l.hosts > 0 || l.byNetwork.table != nil || l.table.rows != nil) {
		q.tryAddresses(l, &s.networks)
	}
	if usesKey && l.byClient.Len() > 0 {
		q.try(l, l.byClient.Get(q.ownKey()))
		if l.hidden > 0 {
			q.try(l, l.byClient.Get(string(m.hidden.of(req.Key))))
		}
		if hashed := q.hashedKey(); hashed != nil {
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
	q.tryAll(l, within)
	return q.found
}

// tryAddresses tries the request's address, and the address in its key. A key never makes a request exempt if
// the request comes from another address, or if the key is a secret that only looks like an address.
func (q *listSearch) tryAddresses(l *list, n *networks) {
	if q.req.IP.IsValid() {
		q.tryAddress(l, n, n.sourceAddress(q.req))
	}
	if !q.blocked && (q.req.IP.IsValid() || q.req.Secret) {
		return
	}
	if addr, ok := n.otherKeyAddress(q.req); ok {
		q.tryAddress(l, n, addr)
	}
}

// tryAddress tries all networks that contain the address, because the entry of the smallest may have expired.
func (q *listSearch) tryAddress(l *list, n *networks, addr netip.Addr) {
	if l.hosts > 0 && addr.Is4() {
		q.tryIPv4Host(l, addr)
	}
	longest := addr.BitLen()
	if !q.blocked && addr.Is6() && addr == n.keyPart(addr) {
		longest = n.ipv6Prefix() // the request may come from any address with this prefix
	}
	if t := l.byNetwork.table; t != nil && t.Contains(addr) {
		for bits := longest; bits >= 0; {
			network, listed, ok := t.LookupPrefixLPM(netip.PrefixFrom(addr, bits))
			if !ok {
				break
			}
			q.try(l, listed.entries)
			bits = network.Bits() - 1
		}
	}
	if l.table.rows != nil {
		q.tryNetworkRows(l, addr, longest)
	}
}

func (q *listSearch) tryIPv4Host(l *list, addr netip.Addr) {
	var buffer [len("ip=255.255.255.255")]byte
	name := addr.AppendTo(append(buffer[:0], "ip="...))
	if e := l.entries.Get(string(name)); e != nil && q.isBetter(l, &e.ListEntry) {
		q.found = listMatch{entry: e}
	}
}

func (q *listSearch) tryNetworkRows(l *list, addr netip.Addr, longest int) {
	index := l.table.index()
	if addr.Is4() {
		if row, ok := index.byIPv4[addr.As4()]; ok {
			q.tryRow(l, int(row))
		}
	}
	t := index.byNetwork
	if !t.Contains(addr) {
		return
	}
	for bits := longest; bits >= 0; {
		network, listed, ok := t.LookupPrefixLPM(netip.PrefixFrom(addr, bits))
		if !ok {
			return
		}
		q.tryRow(l, listed.row)
		bits = network.Bits() - 1
	}
}

func (q *listSearch) tryClientRows(l *list) {
	index := l.table.index()
	byClient := index.byClient
	if len(byClient) == 0 {
		return
	}
	if row, ok := byClient[q.ownKey()]; ok {
		q.tryRow(l, row)
	}
	if index.hidden > 0 {
		if row, ok := byClient[string(q.m.hidden.of(q.req.Key))]; ok {
			q.tryRow(l, row)
		}
	}
	if row, ok := byClient[string(q.hashedKey())]; ok {
		q.tryRow(l, row)
	}
}

// tryRow tries a row that matches the request.
func (q *listSearch) tryRow(l *list, row int) {
	match := listMatch{row: row, inTable: true}
	if e := l.entryOf(match); q.isBetter(l, &e) {
		q.found = match
	}
}

// try tries entries whose network, if they have one, contains the request's address.
func (q *listSearch) try(l *list, entries []*listEntry) {
	for _, e := range entries {
		if q.isBetter(l, &e.ListEntry) && q.matchesClient(e.Client) && q.matchesAccount(e.Account) && (e.route == nil || q.matchesRoute(e.route)) {
			q.found = listMatch{entry: e}
		}
	}
}

// isBetter reports whether an entry is active, and ends later than what the search has found so far.
func (q *listSearch) isBetter(l *list, e *ListEntry) bool {
	return !e.Expired(q.now) && (!q.found.exists() || e.Outlasts(l.entryOf(q.found)))
}

func (q *listSearch) matchesClient(client string) bool {
	if client == "" || client == q.ownKey() {
		return true
	}
	if keyname.IsHidden(client) {
		return client == string(q.m.hidden.of(q.req.Key))
	}
	return client == string(q.hashedKey())
}

// ownKey is like [hiddenName.ownKey], but lets a ban match any key as it was sent.
func (q *listSearch) ownKey() string {
	if q.blocked {
		return q.req.Key
	}
	return q.m.hidden.ownKey(q.req)
}

func (q *listSearch) matchesAccount(account string) bool {
	return account == "" || account == q.findAccount()
}

// findAccount returns the request's account, or "".
func (q *listSearch) findAccount() string {
	var hashed []byte
	if q.req.Secret {
		hashed = q.hashedKey()
	}
	if q.blocked && q.req.UnverifiedIP {
		verified := asVerified(q.req)
		return accountOfEntry(q.req, q.set.findClient(&verified, hashed, &q.m.hidden))
	}
	return accountOfEntry(q.req, q.set.findClient(q.req, hashed, &q.m.hidden))
}

// hashedKey returns the hash of the request's key, or nil if names are not hashed.
func (q *listSearch) hashedKey() []byte {
	if q.name == nil && q.set.namer != nil && q.req.Key != "" {
		q.m.hashed = q.set.namer.appendHash(q.m.hashed[:0], q.req.Key)
		q.name = q.m.hashed
	}
	return q.name
}

// matchesRoute reports whether the request's route matches a pattern. Servers may read a path in several
// ways. A request is blocked if any reading matches, in any letter case. It is exempt only if all readings match,
// and so does the path as it was written: a server that does not resolve dots serves /admin/../healthz
// below /admin.
func (q *listSearch) matchesRoute(pattern *level) bool {
	if pattern.anyRoute != nil {
		return true
	}
	route := q.parsedRoute()
	if route.Ambiguous {
		return q.blocked
	}
	route.AnyCase = q.blocked
	matches := q.matchesPath(pattern)
	if route.Written == "" || matches == q.blocked {
		return matches
	}
	parsed := *route
	defer func() { *route = parsed }()
	for _, path := range q.m.route.OtherPaths {
		route.SetPath(path)
		if q.matchesPath(pattern) == q.blocked {
			return q.blocked
		}
	}
	route.UseWrittenPath(q.ignoreCase)
	return q.matchesPath(pattern)
}

// matchesPath reports whether the current reading of the route matches the pattern.
func (q *listSearch) matchesPath(pattern *level) bool {
	q.m.candidates = q.m.candidates[:0]
	q.addMatching(pattern)
	return len(q.m.candidates) > 0
}

// ExplainAt is like [Set.Explain], but also considers the ends of overrides, and the entries of blocked and
// exempt, at the given time. If an entry matches, it comes first in Rules, and no rule applies.
func (s *Set) ExplainAt(req *limit.Request, now time.Time) (Explanation, error) {
	x, err := s.At(now).Explain(req)
	if err != nil {
		return x, err
	}
	l := s.Listing(req, now)
	if l.Kind == "" {
		return x, nil
	}
	for i := range x.Rules {
		x.Rules[i].Applies = false
		x.Rules[i].Outcome = "skipped: the request is " + string(l.Kind)
	}
	x.Rules = append([]Consideration{l.consideration()}, x.Rules...)
	return x, nil
}

func (l *Listing) consideration() Consideration {
	outcome := "applies: no limit"
	if l.Kind == BlockedEntity {
		outcome = "applies and denies"
	}
	if !l.Entry.Until.IsZero() {
		outcome += " until " + l.Entry.Until.Format(time.RFC3339)
	}
	name := schema.ListEntryName(l.Kind, l.Entry)
	return Consideration{
		Level: string(l.Kind), Of: name.String(), Name: name.Name, RoutePattern: l.Entry.Route, By: []string{},
		Unlimited: l.Kind == ExemptEntity, Applies: true, Outcome: outcome,
	}
}
