package rules

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// PrecedenceNotes says which requests have more limits than in version 0.8.0, where a rule replaced all rules of its
// dimension that it preceded. They are not among the [Set.Warnings], because such rules are no mistake.
func (s *Set) PrecedenceNotes() (notes []string) {
	for name, tier := range s.entities(TierEntity) {
		for _, text := range s.sparedRules(s.withDefault(tier)) {
			notes = append(notes, schema.Label(name)+": "+text)
		}
	}
	type kind struct {
		own  *plan
		tier *origin
	}
	known := map[kind][]string{} // many clients have the same plan
	return append(notes, groupWarnings(ClientEntity, s.clients.all, func(client entity) []string {
		if len(client.rules) == 0 {
			return nil
		}
		tier := s.usualTier(client)
		k := kind{client.plan, tier.origin}
		if _, found := known[k]; !found {
			known[k] = s.sparedRules(append([]entity{client}, s.withDefault(tier)...))
		}
		return known[k]
	})...)
}

// usualTier returns the tier of the client's requests that name none. It may be the zero entity.
func (s *Set) usualTier(client entity) entity {
	if client.tierName() != "" {
		return s.tiers[client.tierName()]
	}
	var tier entity
	s.tierOfAccount(new(limit.Request), client.account, &tier)
	return tier
}

// sparedRules describes the rules that apply although a rule of the first entity precedes them. The entities are in the
// order of their precedence.
func (s *Set) sparedRules(entities []entity) (texts []string) {
	req := limit.Request{Key: "any", IP: netip.IPv6Unspecified(), Attributes: s.CountedAttributes()} // so that no rule is skipped
	own := entities[0].rules
	seen := map[[2]*rule]bool{}
	for _, sample := range overlapRoutes(entities) {
		req.Route = cmp.Or(sample, sampledRoute)
		q := search{req: &req, account: "any", m: new(Matches), ignoreCase: s.ignoreCase}
		for _, e := range entities {
			for r, rival := range q.spared(&e) {
				pair := [2]*rule{r, rival}
				if !seen[pair] && slices.Contains(own, rival) {
					seen[pair] = true
					texts = append(texts, describeSpared(e, r, rival))
				}
			}
		}
	}
	slices.Sort(texts)
	return texts
}

// overlapRoutes returns samples of the entities' patterns, and of what the first entity's patterns have in common with any
// of them. Its own patterns overlap too, because /a/b/ also matches the path /a/b, as /a/{x} does.
func overlapRoutes(entities []entity) []string {
	var patterns []string
	for _, e := range entities {
		for _, r := range e.rules {
			patterns = append(patterns, r.pattern)
		}
	}
	own := len(entities[0].rules)
	return route.SamplesWithOverlaps(patterns[:own], patterns)
}

// spared searches an entity. It returns the rules that apply although another one precedes them, each with that rival.
func (q *search) spared(e *entity) map[*rule]*rule {
	rivals := map[*rule]*rule{}
	for i := range e.levels {
		start := len(q.m.candidates)
		q.searchLevel(e, &e.levels[i])
		for _, r := range q.m.chosen {
			rival := rivalOf(r, q.m.preceding(start, start+slices.Index(q.m.candidates[start:], r)))
			if rival != nil {
				rivals[r] = rival
			}
		}
	}
	return rivals
}

func describeSpared(owner entity, r, rival *rule) string {
	var patterns []string
	for _, each := range []*rule{rival, r} {
		if !each.coversAllRoutes() {
			patterns = append(patterns, strconv.Quote(each.pattern))
		}
	}
	requests := "requests"
	if len(patterns) > 0 {
		requests += " that match " + strings.Join(slices.Compact(patterns), " and ")
	}
	of := "the tier " + owner.tierName()
	if owner.client {
		of = "the client"
	}
	return fmt.Sprintf("%s now also count toward the rule %q of %s, which %q replaced in version 0.8.0", requests, r.name, of, rival.name)
}
