package plan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/internal/plan/accesslog"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/upgrade"
	"github.com/ringlimit/ringlimit/limit"
)

// Wish is what a proposal is to be like.
type Wish struct {
	Spare  float64 // the part of each rule's clients that it must refuse nothing; at most 1
	Routes int     // how many routes of a tier may have a rule of their own

	StaticRoutes   bool // static assets may have rules of their own
	IgnorePathCase bool // as the setting of nodes
}

const (
	mostTiers = 32
	// anonymous is the tier of clients without a key, in a log where others have one.
	anonymous = "anonymous"
	otherName = "other"
)

// class is the requests of one tier and route, and the rule that is proposed for them.
type class struct {
	tier, name, pattern string
	peaks               *peaks
	needs               *needs
	busiest             int64 // how many of its clients may be refused
	spec                limit.Spec
	reason              string
}

// Propose returns a rule file whose limits fit the peak traffic of all but the busiest clients.
func (t *Traffic) Propose(ctx context.Context, w Wish) (string, error) {
	p := t.classify(w)
	l := newLedger()
	defer l.Close()
	if err := t.sortByClient(ctx, w, p, l); err != nil {
		return "", err
	}
	if err := t.follow(ctx, "finding peaks", l, func(i int) follower { return p.classes[i].peaks }); err != nil {
		return "", err
	}
	for _, c := range p.classes {
		c.chooseWindow(w.Spare, t.Log.To.Sub(t.Log.From))
		needs, err := newNeeds(c.spec.Window, c.spec.Limit)
		if err != nil {
			return "", err
		}
		c.needs = needs
	}
	if err := t.follow(ctx, "finding bursts", l, func(i int) follower { return p.classes[i].needs }); err != nil {
		return "", err
	}
	for _, c := range p.classes {
		c.chooseAlgorithm()
	}
	p.fillUnseen()
	var b strings.Builder
	for _, warning := range t.Warnings {
		fmt.Fprintf(&b, "# Warning: %s\n", warning)
	}
	fmt.Fprintf(&b, "# Limits that %s%% of each rule's clients would have stayed within,\n# from %s to %s. They match the peak traffic, with no headroom added.\n",
		strconv.FormatFloat(100*w.Spare, 'g', 10, 64), t.Log.From.Format(time.RFC3339), t.Log.To.Format(time.RFC3339))
	p.write(&b)
	return b.String(), nil
}

// proposal is the classes of some traffic, tier by tier.
type proposal struct {
	classes   []*class
	anonymous bool // clients without a key have a tier
}

// classify finds the kinds of clients, and the routes of each.
func (t *Traffic) classify(w Wish) *proposal {
	sample, keys := make([]request, len(t.sample.records)), map[string]bool{}
	for i, record := range t.sample.records {
		sample[i].Decode(0, record)
		if key := strings.ToLower(sample[i].Key); key != "" {
			keys[key] = true
			keys[accesslog.WithoutScheme(key)] = true
		}
	}
	p, byTier := new(proposal), map[string][]route{rules.DefaultTier: nil}
	for _, r := range sample {
		if r.Tier == "" && r.Key == "" && len(keys) > 0 {
			r.Tier, p.anonymous = anonymous, true
		}
		if w.IgnorePathCase {
			r.Path = strings.ToLower(r.Path)
		}
		tier := cmp.Or(r.Tier, rules.DefaultTier)
		byTier[tier] = append(byTier[tier], routeOf(r.Method, r.Path).withoutClients(keys))
	}
	tiers := slices.SortedFunc(maps.Keys(byTier), func(a, b string) int { return cmp.Or(len(byTier[b])-len(byTier[a]), cmp.Compare(a, b)) })
	for i, tier := range tiers {
		if tier != rules.DefaultTier && tier != anonymous && (i >= mostTiers || !isValidTier(tier)) {
			continue // its requests are of the default tier
		}
		routes := byTier[tier]
		if !w.StaticRoutes {
			routes = slices.DeleteFunc(routes, func(r route) bool { return r.static })
		}
		patterns := frequentRoutes(routes, w.Routes)
		for _, pattern := range patterns {
			p.classes = append(p.classes, &class{tier: tier, name: pattern, pattern: pattern, peaks: newPeaks()})
		}
		rest := &class{tier: tier, name: otherName, peaks: newPeaks()}
		if p.classes = append(p.classes, rest); len(patterns) == 0 {
			rest.name = "all"
		}
	}
	return p
}

// sortByClient has the real matcher say which class a request is of, by the proposal with any limits.
func (t *Traffic) sortByClient(ctx context.Context, wish Wish, p *proposal, l *ledger) error {
	var b strings.Builder
	for _, c := range p.classes {
		c.spec = limit.Spec{Algorithm: limit.TokenBucket, Limit: 1, Window: time.Second}
	}
	p.write(&b)
	set, err := rules.ParseToStore("the proposal", []byte(b.String()), upgrade.Measure)
	if err != nil {
		return err
	}
	if wish.IgnorePathCase {
		set = set.IgnoringPathCase()
	}
	indexes := map[*algorithm.Rule]int{}
	for rule := range set.Rules() {
		indexes[rule] = slices.IndexFunc(p.classes, func(c *class) bool { return c.tier == rule.Tier && c.name == rule.Name })
	}
	var m match.Matches
	return t.each(ctx, "sorting by client", func(r *request) error {
		if matchCheck(set, &r.check, &m) != nil {
			return nil // no node decides it
		}
		for _, w := range m.Winners {
			if err := l.add(w.Counter, indexes[w.Rule], r.Time, r.check.Cost); err != nil {
				return err
			}
		}
		return nil
	})
}

// tighter is by how much a longer window has to lower the rate, to be taken.
const tighter = 3

// chooseWindow takes the shortest window, unless clients pause so much that a longer one is far tighter. The log has to
// have several of it.
func (c *class) chooseWindow(spare float64, span time.Duration) {
	c.busiest = int64(float64(c.peaks.clients)*(1-spare) + 1e-9)
	c.spec = limit.Spec{Window: time.Second, Limit: c.peaks.of[0].sparing(c.busiest)}
	for i, window := range windows() {
		if peak := c.peaks.of[i].sparing(c.busiest); span >= 3*window && tighter*peak <= c.spec.Limit*int64(window/c.spec.Window) {
			c.spec.Window, c.spec.Limit = window, peak
		}
	}
}

// chooseAlgorithm goes by how much of a window's requests clients send at once.
func (c *class) chooseAlgorithm() {
	s, burst := &c.spec, c.needs.burst.sparing(c.busiest)
	refused := c.needs.burst.above(burst)
	var why string
	switch {
	case 10*burst <= s.Limit || burst == 1 && s.Limit > 1:
		s.Algorithm, s.Burst, s.Police = limit.LeakyBucket, burst-1, true
		why = "steady traffic, which suits a leaky bucket"
	case 4*burst < 3*s.Limit:
		s.Algorithm, s.Burst = limit.TokenBucket, burst
		why = "bursts and pauses, which suit a token bucket"
	default:
		s.Algorithm, s.Limit = limit.SlidingWindow, c.needs.sliding.sparing(c.busiest)
		refused = c.needs.sliding.above(s.Limit)
		why = "mostly one burst, where a bucket would allow twice as much as a sliding window"
		if s.Limit == 1 {
			why = "at most one request per window, which a sliding window enforces exactly"
		}
	}
	c.reason = c.describeDemand(refused) + ": " + why
}

// describeDemand describes the traffic with the numbers of the proposed rule.
func (c *class) describeDemand(refusedClients int64) string {
	who := fmt.Sprintf("all but the busiest %d of %d clients", refusedClients, c.peaks.clients)
	switch {
	case c.peaks.clients == 1:
		who = "the only client"
	case refusedClients == 0:
		who = fmt.Sprintf("all %d clients", c.peaks.clients)
	}
	requests := fmt.Sprint(c.peaks.requests, " requests")
	if c.peaks.requests == 1 {
		requests = "1 request"
	}
	text := fmt.Sprintf("%s; %s needed up to %d in %s", requests, who, c.spec.Limit, duration.Text(c.spec.Window))
	if c.spec.Burst > 0 {
		text += fmt.Sprint(", with a burst of ", c.spec.Burst)
	}
	return text
}

// fillUnseen gives what the log does not have the most generous limit of its tier, or of all.
func (p *proposal) fillUnseen() {
	rate := func(c *class) float64 {
		return float64(oneIf(c.peaks.clients > 0)*c.spec.Limit) / c.spec.Window.Seconds()
	}
	for _, c := range p.classes {
		if c.peaks.clients > 0 {
			continue
		}
		inTier := func(other *class) int64 { return oneIf(other.tier == c.tier && other.peaks.clients > 0) }
		like := slices.MaxFunc(p.classes, func(a, b *class) int { return cmp.Or(cmp.Compare(inTier(a), inTier(b)), cmp.Compare(rate(a), rate(b))) })
		c.spec, c.reason = like.spec, "the log has no matching request; the limit is copied from "+strconv.Quote(like.tier+"/"+like.name)
	}
}

// write writes a rule file.
func (p *proposal) write(b *strings.Builder) {
	defaultHasRoutes := slices.ContainsFunc(p.classes, func(c *class) bool { return c.tier == rules.DefaultTier && c.pattern != "" })
	b.WriteString("tiers:\n")
	for i, c := range p.classes {
		if i == 0 || c.tier != p.classes[i-1].tier {
			fmt.Fprintf(b, "  %q:\n", c.tier)
		}
		fmt.Fprintf(b, "    # %s\n    - {name: %q, ", c.reason, c.name)
		if c.pattern != "" {
			fmt.Fprintf(b, "route_pattern: %q, ", c.pattern)
		} else if c.tier != rules.DefaultTier && defaultHasRoutes {
			b.WriteString("priority: 1, ") // or the default tier's route rules would limit this tier too
		}
		fmt.Fprintf(b, "algorithm: %v, limit: %d, window: %s", c.spec.Algorithm, c.spec.Limit, duration.Text(c.spec.Window))
		if c.spec.Burst > 0 {
			fmt.Fprintf(b, ", burst: %d", c.spec.Burst)
		}
		if c.spec.Police {
			b.WriteString(", delay: false")
		}
		b.WriteString("}\n")
	}
	if p.anonymous {
		fmt.Fprintf(b, "clients:\n  # clients without a key\n  \"0.0.0.0/0\": {tier: %s}\n  \"::/0\": {tier: %[1]s}\n", anonymous)
	}
}
