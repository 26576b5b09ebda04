package usage

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// ListUsage calls visit with the usage of all counters that list yields and the filter selects, some at a time.
// done grows to 1. visit may get no counters, and must not keep the slice.
func (v *View) ListUsage(ctx context.Context, list Lister, filter status.CounterFilter, visit func(counters []status.Counter, done float64) error) error {
	x, err := v.newExport(ctx, filter)
	if err != nil {
		return err
	}

	// A limit can have several counters in different partitions: one under each of its names, and their blocks.
	// A first pass lists such limits, and the second pass lists the rest.
	passes := []func(context.Context, *listing.Page) error{x.addScattered, x.addRest}
	if !hasBlockFor(x.set) && !x.hasSeveralNames() {
		passes = passes[1:]
	}
	for i, add := range passes {
		err := list(ctx, func(page *listing.Page) error {
			x.counters = x.counters[:0]
			if err := add(ctx, x.listedPage(page)); err != nil {
				return err
			}
			return visit(x.counters, (float64(i)+page.Done)/float64(len(passes)))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (v *View) newExport(ctx context.Context, filter status.CounterFilter) (*export, error) {
	set := v.cfg.Rules()
	if err := checkFilter(set, &filter); err != nil {
		return nil, err
	}
	x := &export{rowMaker: v.newRowMaker(set), filter: filter, seed: maphash.MakeSeed(), listed: map[uint64]struct{}{}}
	if v.cfg.Aliases != nil {
		x.aliases = sync.OnceValue(func() search.AliasesByCounter { return withHiddenCounters(v.cfg.Aliases(ctx)) })
	}
	return x, nil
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

// export is the state of one call of ListUsage.
type export struct {
	*rowMaker
	filter   status.CounterFilter
	counters []status.Counter // of the current page

	keyedHashes map[string]string // of the current page, by hidden name; see [counter.Linked]

	aliases func() search.AliasesByCounter // it may be nil

	keepsOutdated func(*owner.Entry) bool // reports whether a quota under its tier's name is listed after the conversion; it may be nil

	seed   maphash.Seed
	listed map[uint64]struct{} // hashes of the counters that the first pass has covered
}

// addScattered adds the limits that have several counters, if one of them is in the page.
func (x *export) addScattered(ctx context.Context, page *listing.Page) error {
	var found []placement
	var limits []tierLimit
	for i := range page.Entries {
		if isIdle(page, i) {
			continue
		}
		at, ok := x.scattered(&page.Entries[i])
		if !ok {
			continue
		}
		// Limits of several tiers may have the same former name, whose usage must appear only once.
		isNew := !x.anyListed(at.names)
		for _, w := range at.names {
			x.markListed(w.Counter)
		}
		if !isNew {
			continue
		}
		for _, w := range at.names {
			limits = append(limits, tierLimit{Winner: w})
		}
		found = append(found, at)
	}
	rows, err := x.awaitRows(ctx, limits)
	if err != nil {
		return err
	}
	for _, at := range found {
		for i := 1; i < len(at.names); i++ {
			rows[0].merge(&rows[i])
		}
		x.add(&at, &rows[0], x.view.cfg.Now())
		rows = rows[len(at.names):]
	}
	return nil
}

// scattered returns the placement of a counter, with all its names, if its limit has other counters and is not listed yet.
func (x *export) scattered(entry *owner.Entry) (placement, bool) {
	mayBeBlock := entry.Rule.Algorithm == limit.SlidingWindowLog && entry.Rule.Limit == 1
	if !mayBeBlock && !x.hasSeveralNames() {
		return placement{}, false
	}
	c, ok := x.reader.Read(entry.Name, entry.Rule)
	if !ok || x.isListed(c.Counter) {
		return placement{}, false
	}
	at := x.place(&c, entry.Rule)
	// A keyed hash does not lead to its key, so with names: both, a limit is listed where its key or hidden name is found.
	if x.set.Names() == rules.BothNames && strings.HasPrefix(at.Client, rules.HashedPrefix) && !keyname.IsHidden(at.Client) {
		return placement{}, false
	}
	if hash, isLinked := x.keyedHashes[at.Client]; isLinked {
		at.addKeyedHash(hash)
	}
	if len(at.names) == 0 && c.IsBlock {
		at.names = []match.Winner{at.Winner}
	}
	x.applyAlias(&at)
	return at, len(at.names) > 0 && x.filter.MatchesRule(at.Tier, at.Name)
}

// applyAlias gives a store's counter its client, its label and its library's limit. It keeps the counted name of the
// limit if the filter asks for that.
func (x *export) applyAlias(at *placement) {
	if at.Tier != limit.CallerTier || x.aliases == nil {
		return
	}
	alias := x.aliases().Of(at.Counter.Spell(counter.Hidden))
	if alias.Counter == nil {
		return
	}
	at.Client = cmp.Or(alias.Client, at.Client)
	at.ofStore = alias.Client != ""
	at.Rule = withAlias(at.Rule, &alias)
	for i := range at.names {
		at.names[i].Rule = withAlias(at.names[i].Rule, &alias)
	}
	if at.Name != x.filter.Rule {
		at.Name = cmp.Or(alias.Label, at.Name)
	}
}

func (x *export) markListed(counter []byte) { x.listed[x.hashOf(counter)] = struct{}{} }

// hashOf returns the same for a key's counter and for that of its hidden name.
func (x *export) hashOf(name counter.Name) uint64 {
	return maphash.Bytes(x.seed, name.Spell(counter.Hidden))
}

func (x *export) isListed(counter []byte) bool {
	if len(x.listed) == 0 {
		return false
	}
	_, listed := x.listed[x.hashOf(counter)]
	return listed
}

func (x *export) anyListed(names []match.Winner) bool {
	return slices.ContainsFunc(names, func(w match.Winner) bool { return x.isListed(w.Counter) })
}

// addRest adds the counters of the page that addScattered has not covered.
func (x *export) addRest(_ context.Context, page *listing.Page) error {
	now := x.view.cfg.Now()
	for i := range page.Entries {
		if isIdle(page, i) {
			continue
		}
		at, ok := x.identify(&page.Entries[i], now)
		x.applyAlias(&at)
		if ok && !x.isListed(page.Entries[i].Name) && !x.anyListed(at.names) && x.filter.MatchesRule(at.Tier, at.Name) {
			r := x.rowOf(&at, page, i, now)
			x.add(&at, &r, now)
		}
	}
	return nil
}

// isIdle reports whether the page's i-th counter is there only for the total of its previous period.
func isIdle(page *listing.Page, i int) bool {
	return page.Entries[i].IsOnlyTotal() && page.InUse[i] == 0
}

func (x *export) add(at *placement, r *row, now time.Time) {
	if !r.isUsed() || at.IsBackstop() && r.Remaining > 0 { // as in a verdict, a backstop appears only if it denies
		return
	}
	if r.storePart() == search.SecondCount {
		return
	}
	c := x.counter(at, r, now)
	if x.filter.Matches(&c) {
		x.counters = append(x.counters, c)
	}
}

// awaitRows reads the rows of the limits. It asks again until all owners have answered, unless the export may be partial.
func (x *export) awaitRows(ctx context.Context, limits []tierLimit) ([]row, error) {
	if len(limits) == 0 {
		return nil, nil
	}
	v := x.view
	for deadline := v.cfg.Now().Add(listing.Patience); ; {
		rows, err := v.readLimits(ctx, limits)
		if err != nil {
			return nil, err
		}
		missing := slices.IndexFunc(rows, func(r row) bool { return r.isIncomplete() })
		if missing < 0 || x.filter.Partial {
			return rows, nil
		}
		if v.cfg.Now().After(deadline) {
			return nil, fmt.Errorf("the owner of a counter of the rule %s did not answer for %v", rows[missing].Rule, listing.Patience)
		}
		if err := timing.Sleep(ctx, retryPause); err != nil {
			return nil, err
		}
	}
}
