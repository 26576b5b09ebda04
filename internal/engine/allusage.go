package engine

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/internal/listing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/status"
)

// A Lister calls visit with every counter of a cluster; see package listing.
type Lister func(ctx context.Context, visit func(*listing.Page) error) error

// ListUsage calls visit with the usage of all counters that list yields and the filter selects, some at a time.
// done grows to 1. visit may get no counters, and must not keep the slice.
func (e *Engine) ListUsage(ctx context.Context, list Lister, filter status.CounterFilter, visit func(counters []status.Counter, done float64) error) error {
	set := e.rules()
	if err := checkFilter(set, &filter); err != nil {
		return err
	}
	u := &usageListing{rowMaker: e.newRowMaker(set), filter: filter, seed: maphash.MakeSeed(), listed: map[uint64]struct{}{}}

	// A block is a counter of its own, in another partition than its limit's counter, which it may outlast. So
	// a first pass lists the limits that have a block, and the second pass lists the rest.
	passes := []func(context.Context, *listing.Page) error{u.addBlocked, u.addRest}
	if !hasBlockFor(set) {
		passes = passes[1:]
	}
	for i, add := range passes {
		err := list(ctx, func(page *listing.Page) error {
			u.rows = u.rows[:0]
			if err := add(ctx, page); err != nil {
				return err
			}
			return visit(u.rows, (float64(i)+page.Done)/float64(len(passes)))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func hasBlockFor(set *rules.Set) bool {
	for rule := range set.Rules() {
		if rule.Block() != nil {
			return true
		}
	}
	return false
}

// checkFilter refuses a filter that would select nothing because of a mistake.
func checkFilter(set *rules.Set, filter *status.CounterFilter) error {
	tiers := append(set.Tiers(), limit.CallerTier, status.EnvoyTier)
	if filter.Tier != "" && !slices.Contains(tiers, filter.Tier) {
		return &limit.InputError{Field: "tier", Problem: fmt.Sprintf("%.64q is unknown; known tiers: %.500s", filter.Tier, fmt.Sprintf("%q", tiers))}
	}
	if valid := filter.Above >= 0 && filter.Above <= 1; !valid {
		return &limit.InputError{Field: "above", Problem: fmt.Sprintf("is %v; it must be from 0 to 1", filter.Above)}
	}
	return nil
}

// usageListing is the state of one call of ListUsage.
type usageListing struct {
	*rowMaker
	filter status.CounterFilter
	rows   []status.Counter // of the current page

	seed   maphash.Seed
	listed map[uint64]struct{} // hashes of the counters that the first pass has listed
}

// addBlocked adds the limits whose blocks are in the page.
func (u *usageListing) addBlocked(ctx context.Context, page *listing.Page) error {
	var blocked []rules.Counted
	var limits []tierLimit
	for i := range page.Entries {
		entry := &page.Entries[i]
		if entry.Rule.Algorithm != limit.SlidingWindowLog || entry.Rule.Limit != 1 { // cannot be a block
			continue
		}
		if c, ok := u.reader.Read(entry.Name, entry.Rule); ok && c.IsBlock && u.filter.MatchesRule(c.Tier, c.Name) {
			blocked = append(blocked, c)
			limits = append(limits, tierLimit{Winner: c.Winner})
		}
	}
	gauges, err := u.engine.awaitGauges(ctx, limits)
	if err != nil {
		return err
	}
	for i := range gauges {
		u.listed[maphash.Bytes(u.seed, blocked[i].Counter)] = struct{}{}
		u.add(&blocked[i], &gauges[i], u.engine.now())
	}
	return nil
}

// addRest adds the counters of the page that addBlocked has not listed.
func (u *usageListing) addRest(_ context.Context, page *listing.Page) error {
	now := u.engine.now()
	for i := range page.Entries {
		c, ok := u.identify(&page.Entries[i], now)
		if !ok || c.IsBlock || !u.filter.MatchesRule(c.Tier, c.Name) {
			continue
		}
		if _, listed := u.listed[maphash.Bytes(u.seed, c.Counter)]; !listed {
			g := u.gaugeOf(&c, page, i, now)
			u.add(&c, &g, now)
		}
	}
	return nil
}

func (u *usageListing) add(c *rules.Counted, g *gauge, now time.Time) {
	if !g.isUsed() || c.IsBackstop() && g.Remaining > 0 { // as in a verdict, a backstop appears only if it denies
		return
	}
	if row := u.row(c, g, now); u.filter.Matches(&row) {
		u.rows = append(u.rows, row)
	}
}

// awaitGauges is readGauges that asks again until all owners have answered.
func (e *Engine) awaitGauges(ctx context.Context, limits []tierLimit) ([]gauge, error) {
	const retryPause = 100 * time.Millisecond
	if len(limits) == 0 {
		return nil, nil
	}
	for deadline := e.now().Add(listing.Patience); ; {
		gauges, err := e.readGauges(ctx, limits)
		missing := slices.IndexFunc(gauges, func(g gauge) bool { return g.unanswered })
		if err != nil || missing < 0 {
			return gauges, err
		}
		if e.now().After(deadline) {
			return nil, fmt.Errorf("the owner of a counter of the rule %s did not answer for %v", gauges[missing].Rule, listing.Patience)
		}
		if err := wait.Sleep(ctx, retryPause); err != nil {
			return nil, err
		}
	}
}
