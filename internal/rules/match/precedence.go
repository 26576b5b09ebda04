package match

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/limit"
)

// This file chooses among the rules that match a request. A search lists them in the order of their precedence, as
// Matches.candidates. A rule applies unless one that precedes it replaces it. A rule that is replaced still replaces
// others, so adding a rule never brings back one that was switched off.

// quotaWindow is the shortest window of a quota.
const quotaWindow = 24 * time.Hour

// competesWith reports whether r can take the place of other at all. A shadow rule never lifts an enforced limit.
func (r *rule) competesWith(other *rule) bool {
	return r.dimension == other.dimension && (!r.shadow || other.shadow)
}

// replaces reports whether r switches off a rule that it precedes.
func (r *rule) replaces(other *rule) bool {
	switch {
	case !r.competesWith(other):
		return false
	case r.unlimited || r.priority > other.priority:
		return true
	}
	return !r.sparesQuota(other) && !r.sparesRoute(other)
}

func (r *rule) sparesQuota(other *rule) bool { return other.quota && !r.quota }

func (r *rule) sparesRoute(other *rule) bool { return other.guardsRoute && r.coversAllRoutes() }

func (r *rule) coversAllRoutes() bool { return r.pattern == "" || r.pattern == "*" }

// tiesWith reports whether neither of two rules of one level precedes the other.
func (r *rule) tiesWith(other *rule) bool {
	return r.priority == other.priority && r.patternID == other.patternID
}

// replacerOf returns the index of the first of the preceding rules that replaces r, or -1.
func replacerOf(r *rule, preceding []*rule) int {
	for i, other := range preceding {
		if other.replaces(r) {
			return i
		}
	}
	return -1
}

// preceding returns the candidates that precede the one at index i. Its level begins at the index start.
func (m *Matches) preceding(start, i int) []*rule {
	end := i
	for end > start && m.candidates[end-1].tiesWith(m.candidates[i]) {
		end--
	}
	return m.candidates[:end]
}

// search is the state of one Match. The route is kept in Matches, not here: errors about
// paths keep its text, so escape analysis would move every search to the heap.
type search struct {
	req         *limit.Request
	name        []byte // by which the client is counted; nil: its key
	account     string // of the request; empty if it has none
	routeParsed bool   // m.route has been parsed
	m           *Matches

	ignoreCase bool          // compare paths without regard to letter case
	hidden     dimensionMask // of the current step
	exhaustive bool          // also list the candidates that cannot change the result
}

func (q *search) parsedRoute() *route.Route {
	if !q.routeParsed {
		q.routeParsed = true
		q.m.route.Parse(q.req.Route, q.ignoreCase)
	}
	return &q.m.route
}

// searchEntity adds the winners of an entity; nil is none.
func (q *search) searchEntity(e *entity) {
	switch {
	case e == nil:
	case e.single:
		q.searchSingle(e)
	default:
		for i := range e.levels {
			q.searchLevel(e, &e.levels[i])
		}
	}
}

// searchSingle does what searchLevel does, for an entity with one rule and no pattern.
// Most clients and many tiers are like this, and looking for levels, patterns and ties
// would take longer than the rest of the search.
func (q *search) searchSingle(e *entity) {
	r := e.rules[0]
	if q.skips(r) {
		return
	}
	if replacerOf(r, q.m.candidates) < 0 {
		q.addWinner(e, r)
	}
	q.m.candidates = append(q.m.candidates, r)
}

// searchLevel adds the winners of one level, in the file's order.
func (q *search) searchLevel(e *entity, l *level) {
	m := q.m
	start := len(m.candidates)
	q.addCandidates(l)
	m.chosen = m.chosen[:0]
	for i := start; i < len(m.candidates); i++ {
		if replacerOf(m.candidates[i], m.preceding(start, i)) < 0 {
			m.chosen = append(m.chosen, m.candidates[i])
		}
	}
	if len(m.chosen) > 1 {
		slices.SortFunc(m.chosen, func(a, b *rule) int { return cmp.Compare(a.index, b.index) })
	}
	for _, r := range m.chosen {
		q.addWinner(e, r)
	}
}

// addCandidates adds the level's rules that could apply, by priority and then the most specific pattern first.
func (q *search) addCandidates(l *level) {
	start := len(q.m.candidates)
	q.addMatching(l)
	kept := q.m.candidates[:start]
	for _, r := range q.m.candidates[start:] {
		if !q.skips(r) {
			kept = append(kept, r)
		}
	}
	if len(kept) > start+1 {
		slices.SortStableFunc(kept[start:], func(a, b *rule) int { return cmp.Compare(b.priority, a.priority) })
	}
	q.m.candidates = kept
}

// skips reports whether a rule is hidden, or counts by something that the request lacks without on_missing: deny.
func (q *search) skips(r *rule) bool {
	return q.hides(r) || !r.denyMissing && q.firstMissing(r) != ""
}

func (q *search) hides(r *rule) bool { return q.hidden&(1<<r.dim) != 0 }

// addMatching adds the level's rules whose pattern matches to the candidates, the most specific pattern first.
func (q *search) addMatching(l *level) {
	if l.patterned != nil {
		q.addMatchingPatterns(l.patterned)
		q.addRules(l.anyRoute)
	}
	q.addRules(l.plain)
}

// addMatchingPatterns adds the matching rules whose pattern is a path or a route's name.
func (q *search) addMatchingPatterns(l *patterned) {
	switch {
	case l.paths == nil && l.byName == nil:
	case !q.parsedRoute().HTTP:
		q.addRules(l.byName[q.m.route.Path])
	case l.paths != nil:
		firstDecides := !l.mixed && !q.exhaustive
		l.paths.Match(&q.m.route, func(rules []*rule) bool {
			q.addRules(rules)
			return firstDecides
		})
	}
}

func (q *search) addRules(rules []*rule) { q.m.candidates = append(q.m.candidates, rules...) }

// isLike reports whether two rules with paths differ in nothing that a search looks at, except their patterns.
func (r *rule) isLike(other *rule) bool {
	return r.dimension == other.dimension && r.priority == other.priority && r.flags() == other.flags()
}
