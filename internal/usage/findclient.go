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

// findClient returns the state under the name that limits the client most, or else under the first name.
func (v *View) findClient(ctx context.Context, set *rules.Set, names []limit.Request, include scope) (*clientState, error) {
	var best *clientState
	var inCode []row
	incomplete := false
	hasCounters := false
	for _, req := range names {
		state, err := v.readClient(ctx, set, req, include)
		if err != nil {
			return nil, err
		}
		incomplete = incomplete || state.incomplete
		hasCounters = hasCounters || state.hasCounters
		for i := range state.rows {
			if state.rows[i].isInCode() {
				inCode = append(inCode, state.rows[i])
			}
		}
		if best == nil || state.evidence().outweighs(best.evidence()) {
			best = state
		}
	}
	best.incomplete = incomplete
	best.hasCounters = hasCounters
	if !best.exempt && len(inCode) > 0 { // one application may mark the key as a secret while another does not
		best.rows = onePerLimit(append(best.rows, inCode...))
	}
	return best, nil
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
	found.add(codeLimits(set, counters), "")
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

// evidence is what suggests that a client uses a name.
type evidence struct {
	denials int
	usage   float64 // the sum of the used fractions of its limits
	entries int     // in exempt and clients
}

func (v evidence) outweighs(other evidence) bool {
	return cmp.Or(cmp.Compare(v.denials, other.denials), cmp.Compare(v.usage, other.usage), cmp.Compare(v.entries, other.entries)) > 0
}

func (s *clientState) evidence() evidence {
	var v evidence
	if s.listing.Kind == rules.BlockedEntity {
		v.denials++
	}
	if s.exempt {
		v.entries++
	}
	if s.hasEntry {
		v.entries++
	}
	for _, r := range s.rows {
		if r.Shared || r.winner.OfAccount() || !r.isUsed() { // an account's usage does not tell which name a key has
			continue
		}
		if r.denies() {
			v.denials++
		}
		v.usage += float64(r.Used) / float64(max(r.Limit, 1))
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
