package usage

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

// namesOf returns the requests that the client described by req may have sent. The first is req itself.
func (v *View) namesOf(set *rules.Set, req limit.Request) []limit.Request {
	return v.reader(set).Read(req)
}

func (v *View) reader(set *rules.Set) customer.Reader {
	return customer.Reader{IPv6Prefix: set.IPv6Prefix(), Hashing: v.isHashing()}
}

// isHashing reports whether secret keys are counted under hashes that this node can compute.
func (v *View) isHashing() bool { return v.cfg.Namer != nil && v.cfg.NamerReady() }

// withBackstops adds each request again with a claimed key, because the per-IP backstop may be what denies the
// client. The original is still needed: a claimed key does not match the entry of a network.
func withBackstops(names []limit.Request) []limit.Request {
	for _, req := range names {
		req.Claimed = true
		isKnown := slices.ContainsFunc(names, func(name limit.Request) bool { return reflect.DeepEqual(name, req) })
		if req.IP.IsValid() && !isKnown {
			names = append(names, req)
		}
	}
	return names
}

// clientState is what the cluster knows about a client under one of its names.
type clientState struct {
	req      limit.Request
	plan     plan
	listing  lists.Listing
	exempt   bool // on all routes; there are no rows then
	hasEntry bool // the hash of its key has an entry under clients
	rows     []row

	hasCounters bool     // a search has found counters, if only such that a reset has emptied
	lastTiers   []string // see lastTiers; req has the first of them

	incomplete bool // an owner did not answer, so usage under another name or in another tier may be missing
}

// A scope says which limits a report includes, beside those that the client's request leads to.
type scope struct {
	shadows bool      // shadow rules
	found   *findings // the limits of these counters; it may be nil
}

// findClient returns the state under the name that limits the client most, or else under the first name. A gateway and an
// application may know one client by different names, so the state also has the usage under the other names.
func (v *View) findClient(ctx context.Context, set *rules.Set, names []limit.Request, include scope) (*clientState, error) {
	var best *clientState
	var states []*clientState
	incomplete := false
	hasCounters := false
	for _, req := range names {
		state, err := v.readClient(ctx, set, req, include)
		if err != nil {
			return nil, err
		}
		incomplete = incomplete || state.incomplete
		hasCounters = hasCounters || state.hasCounters
		states = append(states, state)
		if best == nil || state.evidence().outweighs(best.evidence()) {
			best = state
		}
	}
	best.incomplete = incomplete
	best.hasCounters = hasCounters
	for _, state := range states {
		if state != best && !best.exempt {
			best.addUsage(state)
		}
	}
	return best, nil
}

// addUsage adds the limits that the client has used under another name. If both names have a limit, its row is for the
// counter with the least left.
func (s *clientState) addUsage(other *clientState) {
	hasCounter := map[string]bool{}
	byLimit := map[limitID]int{}
	for i := range s.rows {
		hasCounter[string(s.rows[i].winner.Counter)] = true
		byLimit[s.rows[i].limitID()] = i
	}
	for _, r := range other.rows {
		if hasCounter[string(r.winner.Counter)] || !r.isInCode() && !r.isOwnUsage() {
			continue
		}
		i, hasLimit := byLimit[r.limitID()]
		if !hasLimit {
			if r.Tier == "" && r.namedTier != s.req.Tier && !r.isInCode() {
				r.Tier = cmp.Or(r.namedTier, rules.DefaultTier)
			}
			s.rows = append(s.rows, r)
			continue
		}
		shown := &s.rows[i]
		r.Tier = shown.Tier
		if !shown.denies() && r.isFullerThan(shown) { // resets and raises must name the counter that is shown
			*shown, r = r, *shown
		}
		shown.merge(&r)
	}
}

// searchNames searches for the counters of a client, and returns its names with the values by which it was last denied.
func (v *View) searchNames(ctx context.Context, set *rules.Set, req limit.Request, f *findings) ([]limit.Request, error) {
	if f == nil || req.Limit != nil {
		return v.namesOf(set, req), nil
	}
	if _, err := v.matchWith(set.Match, &req); err != nil { // an invalid request must not cause a search
		return nil, err
	}
	names := v.searchClient(ctx, set, req, f)
	return v.withStoreKeys(set, v.withDeniedValues(ctx, set, names, f), f), nil
}

// readClient reads the limits of req on all routes, and those of the other tiers that its client has used.
func (v *View) readClient(ctx context.Context, set *rules.Set, req limit.Request, include scope) (*clientState, error) {
	find := oncePerTier(req, v.matchAllRoutes)
	if _, err := find(set, &req); err != nil {
		return nil, err
	}
	state := &clientState{req: req, plan: planOf(set, &req), listing: set.Lists().Listing(&req, v.cfg.Now())}
	state.hasEntry = req.Secret && set.EntryOf(req.Key).Name != req.Key
	state.exempt = state.listing.Kind != rules.BlockedEntity && v.exemptOnAllRoutes(set, req)
	if state.exempt {
		return state, nil
	}

	counters := include.found.bounded(v.countersOf(set, &req, include.found))
	var found limitSet
	state.hasCounters = len(counters) > 0
	state.lastTiers = found.addCounters(set, req, counters, find)
	state.req = inFirstTier(req, state.lastTiers)
	found.add(v.codeLimits(set, &req, counters), "")
	hidesShadows := !include.shadows && req.Limit == nil // a request may name a dry run
	limits := slices.DeleteFunc(found.limits, func(l tierLimit) bool { return l.Rule.Shadow && hidesShadows })
	rows, err := v.readLimits(ctx, limits)
	if err != nil {
		return nil, err
	}
	if len(state.lastTiers) == 0 {
		state.plan.markPlan(rows)
	}
	rows = onePerLimit(rows)
	used := usedTiers(rows)
	state.rows = make([]row, 0, len(rows))
	for _, r := range rows {
		state.incomplete = state.incomplete || r.isIncomplete()
		r.namedTier = state.req.Tier
		r.request = &state.req
		if used[r.Tier] || r.planUnknown {
			state.rows = append(state.rows, r)
		}
	}
	return state, nil
}

// planUnknown reports whether the client's usage fits several tiers.
func (s *clientState) planUnknown() bool {
	fitsSeveral := len(s.lastTiers) > 1 && cmp.Or(s.lastTiers[0], rules.DefaultTier) != rules.DefaultTier
	return fitsSeveral || slices.ContainsFunc(s.rows, func(r row) bool { return r.planUnknown })
}

// evidence is what suggests that a client uses a name. The rules weigh more than limits in code, because the name decides
// which tier a report describes.
type evidence struct {
	rules, inCode pressure
	entries       int // in exempt and clients
}

// pressure is how much some limits restrict a client.
type pressure struct {
	denials int
	usage   float64 // the sum of the used fractions of the limits
}

func (p pressure) compare(other pressure) int {
	return cmp.Or(cmp.Compare(p.denials, other.denials), cmp.Compare(p.usage, other.usage))
}

func (v evidence) outweighs(other evidence) bool {
	return cmp.Or(v.rules.compare(other.rules), v.inCode.compare(other.inCode), cmp.Compare(v.entries, other.entries)) > 0
}

func (s *clientState) evidence() evidence {
	var v evidence
	if s.listing.Kind == rules.BlockedEntity {
		v.rules.denials++
	}
	if s.exempt {
		v.entries++
	}
	if s.hasEntry {
		v.entries++
	}
	for _, r := range s.rows {
		if !r.isOwnUsage() {
			continue
		}
		p := &v.rules
		if r.isInCode() {
			p = &v.inCode
		}
		if r.denies() {
			p.denials++
		}
		p.usage += float64(r.Used) / float64(max(r.Limit, 1))
	}
	return v
}

// matchAllRoutes validates req and finds its limits on all routes.
func (v *View) matchAllRoutes(set *rules.Set, req *limit.Request) ([]match.Winner, error) {
	return v.matchWith(set.MatchAll, req)
}

// matchWith validates req and finds its limits with a method of a Set.
func (v *View) matchWith(find func(*limit.Request, *match.Matches) error, req *limit.Request) ([]match.Winner, error) {
	if err := cmp.Or(v.cfg.Failed(), requests.ValidateQuery(req)); err != nil {
		return nil, err
	}
	if err := v.checkNamer(req); err != nil {
		return nil, err
	}
	m := v.cfg.NewMatches()
	err := find(req, &m)
	return m.Winners, err
}

func (v *View) exemptOnAllRoutes(set *rules.Set, req limit.Request) bool {
	req.Route = ""
	return set.Lists().Listing(&req, v.cfg.Now()).Kind == rules.ExemptEntity
}
