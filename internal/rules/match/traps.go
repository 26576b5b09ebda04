package match

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// maxClientWarnings bounds the warnings that groupWarnings spells out.
const maxClientWarnings = 10

// EntityWarnings describes the parts of the entities that are valid but probably mistakes; see also [Table.LinkWarnings].
func (s *Table) EntityWarnings() (warnings []string) {
	for _, e := range s.entities(schema.TierEntity, schema.ClientEntity, schema.DomainEntity, schema.RegionsEntity) {
		warnings = append(warnings, e.warnings...)
	}
	return append(warnings, s.trapWarnings()...)
}

// WarningsAbout returns the warnings about a tier or client that switches off other rules, or that has
// overrides, counters or bans that do not work as intended. The warnings about a tier include the warnings
// about its clients. For a client, the Table needs only that client, its tier and the default tier.
// It also warns of route patterns that are valid but probably mistakes.
func (s *Table) WarningsAbout(name schema.EntityName) []string {
	e := s.get(name)
	if !e.exists() {
		return nil
	}
	return append(s.entityTraps(name, e), e.patternWarnings()...)
}

// patternWarnings warns of the entity's route patterns that are probably mistakes.
func (e entity) patternWarnings() []string {
	var patterns []string
	for _, r := range e.rules {
		patterns = append(patterns, r.pattern)
		if r.costs != nil {
			patterns = append(patterns, r.costs.patterns...)
		}
	}
	return route.Warnings(patterns)
}

func (s *Table) entityTraps(name schema.EntityName, e entity) []string {
	switch {
	case name.Kind == schema.ClientEntity:
		only := func(yield func(string, entity) bool) { yield(name.Name, e) }
		describe := s.tiers.clientTraps
		if e.tierName() == "" { // its overrides may be for any tier
			describe = s.tiers.hiddenRules
		}
		return slices.Concat(groupWarnings(schema.ClientEntity, only, describe), banWarnings(name, e))
	case name.Kind != schema.TierEntity:
		return nil
	case name.Name == DefaultTier: // its rules concern all tiers and clients
		return s.trapWarnings()
	}
	warnings := slices.Concat(s.tiers.tierTraps(name, e), s.tiers.counterTraps(name.Name))
	return append(warnings, s.dir.customerWarnings(func(client entity) []string {
		switch client.tierName() {
		case name.Name:
			return s.tiers.clientTraps(client)
		case "": // its requests may name the tier
			return s.tiers.idleOverrides(client)
		}
		return nil
	})...)
}

// trapWarnings warns of rules that switch off others, probably by accident.
func (s *Table) trapWarnings() (warnings []string) {
	for name, e := range s.entities(schema.TierEntity) {
		warnings = append(warnings, s.tiers.tierTraps(name, e)...)
	}
	warnings = append(warnings, s.tiers.counterTraps("")...)
	warnings = append(warnings, groupWarnings(schema.ClientEntity, s.dir.clients.all, s.skippedAccountRule)...)
	return append(warnings, s.dir.customerWarnings(s.tiers.clientTraps)...)
}

// tierTraps warns once for each quota that the tier's route rules take a route out of.
func (ts *tiers) tierTraps(name schema.EntityName, tier entity) (warnings []string) {
	for _, owner := range ts.withDefault(tier) {
		for _, quota := range owner.rules {
			if owner.origin != tier.origin && tier.replacesEverywhere(quota) {
				continue
			}
			if r := tier.routeRuleOutside(owner, quota); r != nil {
				warnings = append(warnings, schema.Label(name)+": "+outsideQuota(r, owner, quota))
			}
		}
	}
	return warnings
}

func (ts *tiers) clientTraps(client entity) []string {
	return append(ts.idleOverrides(client), ts.hiddenRules(client)...)
}

// hiddenRules describes the first rule of a tier that the client's own rules hide, if there is one.
func (ts *tiers) hiddenRules(client entity) []string {
	if len(client.rules) == 0 {
		return nil
	}
	tiers := ts.withDefault(ts.byName[client.tierName()])
	for i, tier := range tiers {
		for _, hidden := range tier.rules {
			if i > 0 && tiers[0].replacesEverywhere(hidden) {
				continue
			}
			if text := client.hides(tier, hidden); text != "" {
				return []string{text}
			}
		}
	}
	return nil
}

// hides says how the client's own rules hide a rule of the tier. It returns "" if they do not, or if
// that is clearly meant: the client has its own version of the rule, or is exempt or blocked.
func (e entity) hides(tier entity, hidden *rule) string {
	if !tier.enforces(hidden) {
		return ""
	}
	var hider *rule
	for _, r := range e.rules {
		if !r.replaces(hidden) {
			continue
		}
		sameKind := r.pattern == hidden.pattern && lengthOf(e.limits[r.index].Spec) == lengthOf(tier.limits[hidden.index].Spec)
		if r.name == hidden.name || sameKind {
			return ""
		}
		if r.coversAllRoutes() && e.enforces(r) {
			hider = cmp.Or(hider, r)
		}
	}
	if hider != nil {
		return fmt.Sprintf("the client's own rules switch off the rule %q of the tier %s; to change a limit of the tier, write overrides: {RULE: {limit: N}} instead, or to add a limit, give the client's rule always: true",
			hidden.name, tier.tierName())
	}
	if r := e.routeRuleOutside(tier, hidden); r != nil && !e.replacesEverywhere(hidden) {
		return outsideQuota(r, tier, hidden)
	}
	return ""
}

// routeRuleOutside returns a rule of the entity that takes its route out of the owner's quota, or nil.
// That is taken as meant if the route is exempt or blocked, has a quota at least as long, or has a rule with a
// higher priority than the quota's.
func (e entity) routeRuleOutside(owner entity, quota *rule) *rule {
	window := lengthOf(owner.limits[quota.index].Spec)
	if !quota.quota || quota.always || !quota.coversAllRoutes() || !owner.enforces(quota) {
		return nil
	}
	for _, r := range e.rules {
		competes := r.pattern != "" && r.pattern != quota.pattern && r.replaces(quota)
		loses := e.origin == owner.origin && r.level == quota.level && r.priority < quota.priority
		if !competes || loses || !e.enforces(r) || r.priority > max(0, quota.priority) {
			continue
		}
		hasOwnQuota := slices.ContainsFunc(e.rules, func(other *rule) bool {
			return other.pattern == r.pattern && other.dim == r.dim && !other.shadow && lengthOf(e.limits[other.index].Spec) >= window
		})
		if !hasOwnQuota {
			return r
		}
	}
	return nil
}

func outsideQuota(r *rule, owner entity, quota *rule) string {
	return fmt.Sprintf("the rule %q takes the route %q out of the quota %q of the tier %s; add always: true to the quota, or priority: %d to the route rule if the route is not meant to count",
		r.name, r.pattern, quota.name, owner.tierName(), max(0, quota.priority)+1)
}

// enforces reports whether the rule allows some requests and denies others.
func (e entity) enforces(r *rule) bool { return !r.shadow && e.limits[r.index].Limit > 0 }

// replacesEverywhere reports whether the entity replaces a rule of a later level on all routes.
func (e entity) replacesEverywhere(later *rule) bool {
	return slices.ContainsFunc(e.rules, func(r *rule) bool { return !r.shadow && r.coversAllRoutes() && r.replaces(later) })
}

// customerWarnings is groupWarnings for all clients and accounts.
func (d *directory) customerWarnings(describe func(entity) []string) (warnings []string) {
	for _, kind := range customerKinds {
		warnings = append(warnings, groupWarnings(kind, d.customers(kind).all, describe)...)
	}
	return warnings
}

// groupWarnings returns one warning for each text that describe returns, however many clients or accounts it is about.
func groupWarnings(kind schema.EntityKind, clients iter.Seq2[string, entity], describe func(client entity) []string) []string {
	type group struct {
		first   string
		clients int
	}
	groups := map[string]group{}
	for id, e := range clients {
		if e.secret {
			id = schema.HiddenKey
		}
		for _, text := range describe(e) {
			g := groups[text]
			groups[text] = group{min(cmp.Or(g.first, id), id), g.clients + 1}
		}
	}
	var warnings []string
	for text, g := range groups {
		who := schema.Label(schema.EntityName{Kind: kind, Name: g.first})
		if g.clients > 1 {
			who += fmt.Sprintf(" and %d more", g.clients-1)
		}
		warnings = append(warnings, who+": "+text)
	}
	slices.Sort(warnings)
	if more := len(warnings) - maxClientWarnings; more > 0 {
		warnings = append(warnings[:maxClientWarnings], fmt.Sprintf("%ss: %d more warnings like these are not shown", kind, more))
	}
	return warnings
}

// skippedAccountRule describes an account rule that a client seems to get from its tier, although its account
// has no tier.
func (s *Table) skippedAccountRule(client entity) []string {
	if !client.hasAccount || client.tierName() == DefaultTier {
		return nil
	}
	tier := s.tiers.byName[client.tierName()]
	account := s.dir.accounts.get(client.account)
	if !tier.exists() || tier.accountDims == 0 || account.exists() && account.tierName() != "" {
		return nil
	}
	return []string{fmt.Sprintf("the rules of the tier %s that count by account do not apply, because the client's account has no tier; "+
		"write accounts: {NAME: {tier: %[1]s}}", tier.tierName())}
}

// counterUse is a tier's rule that has a `counter`.
type counterUse struct {
	tier entity
	rule *rule
}

// counterTraps warns of tiers whose rules have the same `counter` but cannot keep usage across a change
// of tier. It compares each rule with the first one that has its counter. If only is not empty, it
// returns just the warnings that involve that tier.
func (ts *tiers) counterTraps(only string) (warnings []string) {
	firstUses := map[string]counterUse{}
	for _, name := range ts.names {
		tier := ts.byName[name]
		for _, r := range tier.rules {
			if r.counterName() == "" {
				continue
			}
			use := counterUse{tier, r}
			first, seen := firstUses[r.shared.Name]
			if !seen {
				firstUses[r.shared.Name] = use
				continue
			}
			involved := only == "" || only == name || only == first.tier.tierName()
			if text := use.mismatch(first); involved && text != "" {
				warnings = append(warnings, fmt.Sprintf("%s: the rule %q has the same counter as the rule %q of the tier %s, but %s",
					schema.Label(schema.EntityName{Kind: schema.TierEntity, Name: name}), r.name, first.rule.name, first.tier.tierName(), text))
			}
		}
	}
	return warnings
}

// mismatch says how two rules with the same `counter` differ, or returns "".
func (u counterUse) mismatch(other counterUse) string {
	a, b := &u.tier.limits[u.rule.index], &other.tier.limits[other.rule.index]
	switch {
	case u.rule.shared.Stem != other.rule.shared.Stem:
		return "another algorithm or by, so they count separately; give them the same algorithm, and the same by in the same order"
	case lengthOf(a.Spec) != lengthOf(b.Spec):
		return "another window, so the shorter window erases the usage of the longer one; give them the same window, or different counters"
	}
	return ""
}
