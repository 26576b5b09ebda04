package schema

import (
	"slices"
	"strconv"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/limit"
)

// readRules reads all rules of a tier or client, and checks them against each other.
func (r *reader) readRules(ed *entityDraft, items []*document.Value, path func(int) string) {
	if len(items) > MaxRules {
		r.report(items[MaxRules].At, path(MaxRules), "is one rule too many; a tier or client can have at most %d", MaxRules)
		items = items[:MaxRules]
	}
	names, before := map[string]string{}, r.found
	for i, item := range items {
		d := r.readRule(item, path(i))
		d.checkName(names)
		d.checkEveryone(ed.Name.Kind)
		d.checkAccountRule(ed.Name.Kind)
		ed.rules = append(ed.rules, d)
	}
	ed.readPatterns()
	if r.found == before {
		ed.checkDimensions()
		ed.checkCounters()
		ed.checkTies()
		ed.checkTogether()
	}
}

// checkName reports a name that another rule of the tier or client has. where is the place
// of each name so far.
func (d *ruleDraft) checkName(where map[string]string) {
	if !d.given("name") || d.Name == "" {
		return
	}
	if first, twice := where[d.Name]; twice {
		d.refuse("name", "%q is already the name of the rule %s; names must be unique within a tier or client", ClipName(d.Name), first)
		return
	}
	where[d.Name] = d.where(d.at["name"], d.path)
}

// checkDimensions limits the number of dimensions, because a request is charged in each.
func (ed *entityDraft) checkDimensions() {
	seen := map[Dimension]bool{}
	for _, d := range ed.rules {
		if seen[d.Dimension] = true; len(seen) > MaxEntityDimensions {
			d.refuse("by", "is one dimension too many; the rules of a tier or client can use at most %d different dimensions", MaxEntityDimensions)
			return
		}
	}
}

// MaxTies is the maximum number of rules that may apply together in one dimension.
const MaxTies = 16

func (ed *entityDraft) checkTies() {
	type tie struct {
		pattern  string
		dim      Dimension
		priority int32
	}
	count := map[tie]int{}
	for _, d := range ed.rules {
		t := tie{d.RoutePattern, d.Dimension, d.Priority}
		if count[t]++; count[t] == MaxTies+1 {
			d.report(d.start, d.path, "is one rule too many with the same route_pattern, by and priority; at most %d can apply together", MaxTies)
		}
	}
}

// MaxEntityLimits is the maximum number of rules of one tier or client that may apply to one request.
// A request can match rules in three entities: its client, its tier and the default tier. Each entity
// gets a third of limit.MaxLimits, because entities are changed independently and any three valid
// entities must also be valid together. Quotas that apply beside the rules that precede them can exceed
// an entity's share, so a search still checks the total.
const MaxEntityLimits = limit.MaxLimits / 3

// checkTogether limits how many rules could apply at once: in each dimension the largest
// number of enforced rules that are tied, and the largest number of shadow rules.
func (ed *entityDraft) checkTogether() {
	type dim struct {
		by     Dimension
		shadow bool
	}
	type tie struct {
		dim
		pattern  string
		priority int32
	}
	tied, most, together := map[tie]int{}, map[dim]int{}, 0
	for _, d := range ed.rules {
		t := tie{dim{d.Dimension, d.Shadow}, d.RoutePattern, d.Priority}
		if tied[t]++; tied[t] <= most[t.dim] {
			continue
		}
		if most[t.dim]++; together == MaxEntityLimits {
			d.report(d.start, d.path, "is one rule too many; at most %d rules of a tier or client can apply to one request, counting all dimensions (by) and shadow rules", MaxEntityLimits)
			return
		}
		together++
	}
}

// MaxEntityDimensions is the maximum number of different dimensions in the rules of one tier or
// client.
const MaxEntityDimensions = 32

// checkEveryone refuses uses of by: [everyone] that would not give all clients one counter.
func (d *ruleDraft) checkEveryone(of EntityKind) {
	switch {
	case !slices.Contains(d.By, everyoneProperty):
	case len(d.By) > 1:
		d.refuse("by", "combines everyone with other entries; write [everyone] for a single counter, or remove everyone")
	case of == ClientEntity && !d.Unlimited:
		d.refuse("by", "is [everyone], but a client's own rule counts only that client; move the rule to a tier")
	}
}

// checkAccountRule refuses an account rule in a client's entry. It would replace the account's limit for that key.
func (d *ruleDraft) checkAccountRule(of EntityKind) {
	if of == ClientEntity && IsAccountRule(d.By) {
		d.refuse("by", "has account, but a client's own rule counts only that client; move the rule to a tier")
	}
}

// checkCounters refuses rules of one tier or client that cannot share their counter.
func (ed *entityDraft) checkCounters() {
	earlier := map[string][]*ruleDraft{}
	for _, d := range ed.rules {
		if d.Counter == "" {
			continue
		}
		if d.Shadow {
			d.refuse("counter", "cannot be used with shadow: true, because a dry run would use up a real quota; remove one of them")
			continue
		}
		for _, other := range earlier[d.Counter] {
			if problem := d.sharingProblem(other); problem != "" {
				d.refuse("counter", "%q is also the counter of the rule %q, %s", d.Counter, other.Name, problem)
				break
			}
		}
		earlier[d.Counter] = append(earlier[d.Counter], d)
	}
}

// sharingProblem says why two rules of one tier or client cannot have the same counter, or returns "".
func (d *ruleDraft) sharingProblem(other *ruleDraft) string {
	a, b := d.Spec, other.Spec
	switch {
	case a.Algorithm != b.Algorithm || !slices.Equal(d.By, other.By):
		return "which has another algorithm or by; make them equal, or use another counter name"
	case !SameWindows(d.Limit, other.Limit) || a.Scope != b.Scope:
		return "which has another window, timezone, starts or scope; make them equal, or use another counter name"
	case d.Always || other.Always:
		return "and with always: true both could apply to one request; remove always, or use another counter name"
	case d.RoutePattern == other.RoutePattern && d.Priority == other.Priority:
		return "and both apply to the same requests; remove one of the rules, or use another counter name"
	}
	return ""
}

// SameWindows reports whether the windows of two rules have the same length and start in the same way.
func SameWindows(a, b *algorithm.Rule) bool {
	return a.Window == b.Window && a.Calendar == b.Calendar && a.Timezone == b.Timezone && a.Starts == b.Starts
}

// warnOfRules warns of what is allowed but probably a mistake.
func (ed *entityDraft) warnOfRules() {
	rivals := map[contest][]*ruleDraft{}
	for _, d := range ed.rules {
		rivals[d.contest()] = append(rivals[d.contest()], d)
	}
	for _, d := range ed.rules {
		d.warnOfSmallCounter()
		d.warnOfHighCosts()
		d.warnOfPatterns()
		for _, other := range rivals[d.contest()] {
			if why := d.whyWithoutEffect(other); why != "" {
				d.warn(d.start, d.path, "%s", why)
				break
			}
		}
	}
}

// A contest is equal for rules with the same route_pattern and dimension.
type contest struct {
	pattern    string
	hasPattern bool
	dim        Dimension
}

func (d *ruleDraft) contest() contest {
	return contest{d.Pattern.Text, d.RoutePattern != "", d.Dimension}
}

// whyWithoutEffect says why the rule has no effect beside another one in its contest, or returns "".
func (d *ruleDraft) whyWithoutEffect(other *ruleDraft) string {
	switch {
	case other == d:
	case other.Priority > d.Priority && (d.Shadow || !other.Shadow):
		return "never applies: " + strconv.Quote(other.Name) + " has the same route_pattern and by, and a higher priority"
	case other.Priority == d.Priority && d.Unlimited && !other.Unlimited && !other.Shadow:
		return "does not lift " + strconv.Quote(other.Name) + ", which has the same route_pattern, by and priority"
	}
	return ""
}
