package usage

import (
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A rowMaker turns the raw counters of a listing into usage, under one version of the rules.
type rowMaker struct {
	*placer
	view   *View
	probes overdraftProbes
	// envoyRules has the limit of Envoy's counters by the ID of their stored rule. It is nil for an ID that
	// several descriptors have.
	envoyRules map[algorithm.RuleID]*algorithm.Rule
}

func (v *View) newRowMaker(set *rules.Set) *rowMaker {
	m := &rowMaker{placer: newPlacer(set), view: v, probes: overdraftProbes{}, envoyRules: map[algorithm.RuleID]*algorithm.Rule{}}
	for _, name := range set.Domains() {
		for stored, limiting := range set.Domain(name).StoredRules() {
			id := stored.WithoutNominal().ID() // the form in which rules travel
			if _, taken := m.envoyRules[id]; taken {
				limiting = nil
			}
			m.envoyRules[id] = limiting
		}
	}
	return m
}

// identify says what a counter counts. It returns false for a block, and for a counter that limits nobody.
func (m *rowMaker) identify(entry *owner.Entry, now time.Time) (placement, bool) {
	entry.Rule = entry.Rule.WithoutNominal() // as in the pages of other nodes, so that every node lists the same
	hash, isEnvoys := entry.Name.Hash()
	if !isEnvoys {
		c, ok := m.reader.Read(entry.Name, entry.Rule)
		if !ok || c.IsBlock {
			return placement{}, false
		}
		return m.place(&c, entry.Rule), true
	}
	// The name is only a hash, so the stored rule is all that tells of the descriptor.
	c := match.Counted{Winner: match.Winner{Rule: entry.Rule, Counter: entry.Name}, Tier: status.EnvoyTier, Values: counter.Values{Client: hash}}
	if rule := m.envoyRules[entry.Rule.ID()]; rule != nil {
		c.Rule = rule
		c.Name = strings.TrimPrefix(rule.Tier, descriptor.TierPrefix) + "/" + rule.Name
	} else if entry.Rule.Limit == limit.MaxLimit {
		c.Rule = usedUpRule(entry, now.UnixNano())
	}
	return placement{Counted: c}, true
}

// usedUpRule returns a rule for an overdrawn counter of Envoy whose limit is unknown. Its limit is what is used.
func usedUpRule(entry *owner.Entry, now int64) *algorithm.Rule {
	spec := entry.Rule.Spec
	spec.Limit = entry.Rule.Used(entry.Rule, entry.Rule.Receive(entry.State, now), now)
	rule, err := algorithm.NewRule(spec)
	if err != nil {
		return entry.Rule
	}
	return rule
}

// rowOf returns the row of the page's i-th counter. It makes the same peeks as a lookup, but answers them itself.
func (m *rowMaker) rowOf(at *placement, page *listing.Page, i int, now time.Time) row {
	call := m.view.peekCall(&at.Winner)
	r := newRow(at.Winner, peekListed(&call, page, i, now.UnixNano()), now)
	if at.Tier == status.EnvoyTier { // its counters also count denied requests
		return r
	}
	if probe, ok := m.probes.callFor(&r); ok {
		r.addOverdraft(peekListed(&probe, page, i, now.UnixNano()))
	}
	return r
}

// peekListed answers a peek at the page's i-th counter as its owner would.
func peekListed(call *owner.Call, page *listing.Page, i int, now int64) *limit.Verdict {
	entry := &page.Entries[i]
	state := entry.Rule.Receive(entry.State, now)
	if entry.Held > 0 { // lent units travel as charges, but they must not delay the time of the reset
		state, _ = entry.Rule.Refund(state, now, entry.Held)
	}
	v := new(limit.Verdict)
	if call.Rule.ID() == entry.Rule.ID() {
		call.Rule.Apply(&call.Charge, &state, v, now)
	} else {
		call.Rule.ApplyCarried(entry.Rule, &call.Charge, &state, v, now)
	}
	call.Rule.BesideHeld(v, call.Cost, page.InUse[i])
	call.Rule.BesideLent(v, now, call.Cost, entry.Held)
	v.Remaining = max(0, v.Remaining+page.Borrowed[i])
	v.Rule = call.Rule.Public()
	v.Source = limit.SourceOwner
	return v
}

// counter returns a row as the export shows it.
func (m *rowMaker) counter(at *placement, r *row, now time.Time) status.Counter {
	req := m.requestOf(&at.Counted)
	client := m.shownClient(&at.Counted)
	if at.ofStore {
		req.Client = at.Client
	}
	if at.ofStore && isAddress(at.Client) {
		client = at.Client
	}
	listed := lists.Listing{}
	if m.set.HasLists() && at.Tier != status.EnvoyTier {
		m.set.Identify(&req, &m.matches.Customer)
		listed = m.set.Lists().Match(&req, now, &m.matches)
	}
	r.inactive = at.inactive || listed.Kind == rules.ExemptEntity
	c := status.Counter{
		Tier: at.Tier, Rule: at.Name, Client: client, Account: at.Account, By: at.Others,
		Used: r.total(), Limit: r.Limit, Remaining: r.Remaining, InUse: r.InUse, ResetAt: r.ResetAt,
		State: r.state(), BlockedUntil: r.BlockedUntil, Shadow: at.Rule.Shadow, PlanUnknown: at.planUnknown,
	}
	if r.Regional {
		c.RegionShare = new(r.RegionShare)
	}
	if listed.Kind == rules.BlockedEntity {
		c.State = status.LimitBlocked
		if end := listed.Entry.Until; end.IsZero() || end.After(c.BlockedUntil) {
			c.BlockedUntil = end
		}
	}
	return c
}

// shownClient returns the client's name. While a cluster counts secret keys under both names, any plain name
// may be a secret, so it is hashed too.
func (m *rowMaker) shownClient(c *match.Counted) string {
	cfg := &m.view.cfg
	mayBeSecret := cfg.Namer != nil && cfg.Privacy.Names != rules.HashedNames && c.Tier != status.EnvoyTier
	if !mayBeSecret || c.Client == "" || strings.HasPrefix(c.Client, rules.HashedPrefix) {
		return c.Client
	}
	return cfg.Namer.Hash(c.Client)
}
