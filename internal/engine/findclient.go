package engine

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/base/clientname"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// namesOf returns the requests that the client described by req may have sent. The first is req itself.
func (e *Engine) namesOf(set *rules.Set, req limit.Request) []limit.Request {
	hashing := e.cfg.Namer != nil && e.cfg.NamerReady()
	return clientname.Reader{IPv6Prefix: set.IPv6Prefix(), Hashing: hashing}.Read(req)
}

// withBackstops adds each request again with a claimed key, because the per-IP backstop may be what denies the
// client. The original is still needed: a claimed key does not match the entry of a network.
func withBackstops(names []limit.Request) []limit.Request {
	for _, req := range names {
		if req.IP.IsValid() && !req.Claimed {
			req.Claimed = true
			names = append(names, req)
		}
	}
	return names
}

// clientState is what the cluster knows about a client under one of its names.
type clientState struct {
	req      limit.Request
	listing  rules.Listing
	exempt   bool // on all routes; there are no gauges then
	hasEntry bool // the hash of its key has an entry under clients
	gauges   []gauge

	incomplete bool // an owner did not answer, so usage under another name or in another tier may be missing
}

// shadows says whether a report includes shadow rules.
type shadows bool

const (
	withShadows    shadows = true
	withoutShadows shadows = false
)

// findClient returns the state under the name that limits the client most, or else under the first name.
func (e *Engine) findClient(ctx context.Context, set *rules.Set, names []limit.Request, include shadows) (*clientState, error) {
	var best *clientState
	incomplete := false
	for _, req := range names {
		state, err := e.readClient(ctx, set, req, include)
		if err != nil {
			return nil, err
		}
		incomplete = incomplete || state.incomplete
		if best == nil || state.evidence().outweighs(best.evidence()) {
			best = state
		}
	}
	best.incomplete = incomplete
	return best, nil
}

// readClient reads the limits of req on all routes, and those of the other tiers that its client has used.
func (e *Engine) readClient(ctx context.Context, set *rules.Set, req limit.Request, include shadows) (*clientState, error) {
	winners, err := e.matchAllRoutes(set, &req)
	if err != nil {
		return nil, err
	}
	state := &clientState{req: req, listing: set.Listing(&req, e.now())}
	state.hasEntry = req.Secret && set.EntryOf(req.Key).Name != req.Key
	state.exempt = state.listing.Kind != rules.BlockedEntity && e.exemptOnAllRoutes(set, req)
	if state.exempt {
		return state, nil
	}

	var found limitSet
	found.add(winners, "")
	found.addOtherTiers(set, req, e.matchAllRoutes)
	limits := slices.DeleteFunc(found.limits, func(l tierLimit) bool { return l.Rule.Shadow && include != withShadows })
	gauges, err := e.readGauges(ctx, limits)
	if err != nil {
		return nil, err
	}
	gauges = onePerRule(gauges)
	used := usedTiers(gauges)
	for _, g := range gauges {
		state.incomplete = state.incomplete || g.unanswered
		if used[g.Tier] {
			state.gauges = append(state.gauges, g)
		}
	}
	return state, nil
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
	for _, g := range s.gauges {
		if g.Shared || !g.isUsed() {
			continue
		}
		if g.Remaining == 0 && !g.winner.Rule.Shadow {
			v.denials++
		}
		v.usage += float64(g.Used) / float64(max(g.Limit, 1))
	}
	return v
}

// matchAllRoutes validates req and finds its limits on all routes.
func (e *Engine) matchAllRoutes(set *rules.Set, req *limit.Request) ([]rules.Winner, error) {
	if err := cmp.Or(e.failed(), req.ValidateQuery()); err != nil {
		return nil, err
	}
	if e.nameUnknown(req) {
		return nil, front.NewProblem(http.StatusServiceUnavailable, "", "the node cannot hash keys yet; try again, or try another node")
	}
	m := e.newMatches()
	err := set.MatchAll(req, &m)
	return m.Winners, err
}

func (e *Engine) exemptOnAllRoutes(set *rules.Set, req limit.Request) bool {
	req.Route = ""
	return set.Listing(&req, e.now()).Kind == rules.ExemptEntity
}
