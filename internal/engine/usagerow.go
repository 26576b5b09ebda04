package engine

import (
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/listing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/rules/descriptor"
	"github.com/ringlimit/ringlimit/status"
)

// A rowMaker turns the raw counters of a listing into usage, under one version of the rules.
type rowMaker struct {
	engine *Engine
	reader *rules.CounterReader
	// envoyRules has the limit of Envoy's counters by the ID of their stored rule. It is nil for an ID that
	// several descriptors have.
	envoyRules map[limit.RuleID]*limit.Rule
}

func (e *Engine) newRowMaker(set *rules.Set) *rowMaker {
	m := &rowMaker{engine: e, reader: set.CounterReader(), envoyRules: map[limit.RuleID]*limit.Rule{}}
	for _, name := range set.Domains() {
		for stored, limiting := range set.Domain(name).StoredRules() {
			id := stored.ForOlderNodes().ID() // the form in which rules travel
			if _, taken := m.envoyRules[id]; taken {
				limiting = nil
			}
			m.envoyRules[id] = limiting
		}
	}
	return m
}

// identify says what a counter counts. It returns false for a counter that limits nobody.
func (m *rowMaker) identify(entry *owner.Entry, now time.Time) (rules.Counted, bool) {
	hash, isEnvoys := descriptor.CounterHash(entry.Name)
	if !isEnvoys {
		return m.reader.Read(entry.Name, entry.Rule)
	}
	// The name is only a hash, so the stored rule is all that tells of the descriptor.
	c := rules.Counted{Winner: rules.Winner{Rule: entry.Rule, Counter: entry.Name}, Tier: status.EnvoyTier, Client: hash}
	if rule := m.envoyRules[entry.Rule.ForOlderNodes().ID()]; rule != nil {
		c.Rule = rule
		c.Name = strings.TrimPrefix(rule.Tier, descriptor.TierPrefix) + "/" + rule.Name
	} else if entry.Rule.Limit == limit.MaxLimit {
		c.Rule = usedUpRule(entry, now.UnixNano())
	}
	return c, true
}

// usedUpRule returns a rule for an overdrawn counter of Envoy whose limit is unknown. Its limit is what is used.
func usedUpRule(entry *owner.Entry, now int64) *limit.Rule {
	spec := entry.Rule.Spec
	spec.Limit = entry.Rule.Used(entry.Rule, entry.Rule.Receive(entry.State, now), now)
	rule, err := limit.NewRule(spec)
	if err != nil {
		return entry.Rule
	}
	return rule
}

// gaugeOf returns the gauge of the page's i-th counter. It answers the peek of readGauges as the owner would.
func (m *rowMaker) gaugeOf(c *rules.Counted, page *listing.Page, i int, now time.Time) gauge {
	entry, at := &page.Entries[i], now.UnixNano()
	call := m.engine.peekCall(&c.Winner)
	state := entry.Rule.Receive(entry.State, at)
	if entry.Held > 0 { // lent units travel as charges, but they must not delay the time of the reset
		state, _ = entry.Rule.Refund(state, at, entry.Held)
	}
	charged := call.Rule.Used(entry.Rule, state, at)
	var v limit.Verdict
	if call.Rule.ID() == entry.Rule.ID() {
		call.Rule.Apply(&call.Charge, &state, &v, at)
	} else {
		call.Rule.ApplyCarried(entry.Rule, &call.Charge, &state, &v, at)
	}
	call.Rule.BesideHeld(&v, call.Cost, page.InUse[i])
	call.Rule.BesideLent(&v, at, call.Cost, entry.Held)
	v.Remaining = max(0, v.Remaining+page.Borrowed[i])
	v.Rule, v.Source = call.Rule, limit.SourceOwner
	g := newGauge(c.Winner, &v, now)
	// A verdict does not tell how far a counter is above its limit. Envoy's counters also count denied requests.
	if g.Remaining == 0 && !g.Regional && c.Tier != status.EnvoyTier {
		g.Used = max(g.Used, charged)
	}
	return g
}

func (m *rowMaker) row(c *rules.Counted, g *gauge, now time.Time) status.Counter {
	row := status.Counter{
		Tier: c.Tier, Rule: c.Name, Client: m.shownClient(c), Account: c.Account, By: c.Others,
		Used: g.Used, Limit: g.Limit, Remaining: g.Remaining, InUse: g.InUse, ResetAt: g.ResetAt,
		State: g.state(), BlockedUntil: g.BlockedUntil, Shadow: c.Rule.Shadow,
	}
	if g.Regional {
		row.RegionShare = new(g.RegionShare)
	}
	if entry, blocked := m.reader.Blocked(c, now); blocked {
		row.State = status.LimitBlocked
		if entry.Until.IsZero() || entry.Until.After(row.BlockedUntil) {
			row.BlockedUntil = entry.Until
		}
	}
	return row
}

// shownClient returns the client's name. While a cluster counts secret keys under both names, any plain name
// may be a secret, so it is hashed too.
func (m *rowMaker) shownClient(c *rules.Counted) string {
	cfg := &m.engine.cfg
	mayBeSecret := cfg.Namer != nil && !cfg.HashedOnly && c.Tier != status.EnvoyTier
	if !mayBeSecret || c.Client == "" || strings.HasPrefix(c.Client, rules.HashedPrefix) {
		return c.Client
	}
	return cfg.Namer.Hash(c.Client)
}
