package usage

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// heldTotalsPerVisit is how many of the totals that were held back are passed on at a time.
const heldTotalsPerVisit = 1000

// ListTotals is like [View.ListUsage] for the totals of the previous calendar period.
func (v *View) ListTotals(ctx context.Context, list Lister, filter status.CounterFilter, visit func(totals []status.Total, done float64) error) error {
	x, err := v.newExport(ctx, filter)
	if err != nil {
		return err
	}
	b := &billing{
		export: x, customer: v.selectedCustomer(x.set, &filter), renames: x.set.Renames().History(),
		held: map[uint64]*family{}, removed: map[uint64]status.Total{},
	}
	b.isRuleUnknown = needsEvidence(x.set, &filter)
	x.keepsOutdated = b.hasFormerTotal
	err = list(ctx, func(page *listing.Page) error {
		return visit(b.readPage(x.listedPage(page)), page.Done)
	})
	if err != nil {
		return err
	}
	if b.isRuleUnknown {
		return unknownRule(&filter)
	}
	for totals := range slices.Chunk(b.heldBack(), heldTotalsPerVisit) {
		if err := visit(totals, 1); err != nil {
			return err
		}
	}
	return nil
}

// billing is the state of one call of ListTotals. No usage may be billed twice, but a check can charge one limit under
// several names. So the totals that may have a twin are held back until all counters have been read.
type billing struct {
	*export
	customer *selectedCustomer // nil for everybody

	renames *renames.History

	isRuleUnknown bool // nothing has accounted for the filter's rule so far

	held    map[uint64]*family      // of limits with several names, by the result of hashOfFamily
	removed map[uint64]status.Total // of counters that no rule charges any more, by the result of hashOfTotal
}

// readPage returns the totals of a page that need not be held back.
func (b *billing) readPage(page *listing.Page) (totals []status.Total) {
	now := b.view.cfg.Now()
	for i := range page.Entries {
		entry := &page.Entries[i]
		b.isRuleUnknown = b.isRuleUnknown && !accountsForRule(&b.filter, entry)
		kept := entry.Total(now.UnixNano(), now.UnixNano())
		if kept.Used == 0 {
			continue
		}
		start, end := kept.Period()
		at, isCharged := b.placeTotal(entry, start, now)
		if !isBilled(&at) {
			continue
		}
		b.applyAlias(&at)
		total := status.Total{Tier: at.Tier, Rule: at.Name, Client: b.shownClient(&at.Counted), Account: at.Account, By: at.Others, Used: kept.Used, Start: start, End: end}
		if hash, isLinked := b.keyedHashes[at.Client]; isLinked {
			total.Client = hash
		}
		b.isRuleUnknown = b.isRuleUnknown && !b.filter.MatchesRule(total.Tier, total.Rule)
		kin := b.renames.Kinship(entry.Name, start, end)
		if !isCharged && !kin.IsRenamed {
			keepLarger(b.removed, b.hashOfTotal(&total), &total)
			continue
		}
		b.listed[b.hashOfTotal(&total)] = struct{}{}
		switch {
		case b.customer != nil && !b.customer.owns(&total):
		case kin.IsRenamed || b.set.Names() == rules.BothNames:
			b.hold(&at, &kin, &total)
		case b.selects(&total):
			totals = append(totals, total)
		}
	}
	return totals
}

// placeTotal finds the limit that has taken over a counter since the start of its total, and reports whether there is
// one. If there are several, it prefers the customer's plan, and then the limit that is closest to that of the last charge.
func (b *billing) placeTotal(entry *owner.Entry, start, now time.Time) (best placement, isCharged bool) {
	distance := func(at *placement) int64 {
		if at.inactive {
			return math.MaxInt64
		}
		return max(at.Rule.Limit-entry.Rule.Limit, entry.Rule.Limit-at.Rule.Limit)
	}
	best, isCharged = b.identify(entry, now)
	renamed := *entry
	later := b.renames.LaterNames(entry.Name, start)
	for _, renamed.Name = range later {
		at, ok := b.identify(&renamed, now)
		if ok && (!isCharged || distance(&at) < distance(&best)) {
			best, isCharged = at, true
		}
	}
	if !isCharged {
		return placementOfRemoved(&renamed), false
	}
	if len(later) > 0 { // several rules may share a later name
		best.Name = cmp.Or(renames.RuleOfName(entry.Name), best.Name)
	}
	return best, true
}

// hold adds a total to its family. The filter's tier and rule must not apply yet, because they may select only a twin.
func (b *billing) hold(at *placement, kin *renames.Kinship, total *status.Total) {
	hash := b.hashOfFamily(kin, total)
	f := b.held[hash]
	if f == nil {
		f = new(family)
		b.held[hash] = f
	}
	if kin.IsFormer {
		f.former.add(maphash.String(b.seed, kin.Line), total)
	} else {
		f.current.add(b.hashOfLimit(at, kin, total), total)
	}
}

// hasFormerTotal reports whether a counter's total was charged under a former name. Such a name may look like one that
// the conversion has replaced.
func (b *billing) hasFormerTotal(entry *owner.Entry) bool {
	now := b.view.cfg.Now().UnixNano()
	start, end := entry.Total(now, now).Period()
	return b.renames.Kinship(entry.Name, start, end).IsFormer
}

// placementOfRemoved describes a counter by its name alone. A plan that is withdrawn still has to be billed. The
// result has no Rule if the counter is not that of a rule.
func placementOfRemoved(entry *owner.Entry) placement {
	c, ok := match.ParseCounter(entry.Name)
	if !ok || c.IsBlock {
		return placement{}
	}
	c.Rule = entry.Rule
	return placement{Counted: c}
}

// isBilled reports whether a counter has a customer's usage. Dry runs and backstops count requests that other limits
// have too.
func isBilled(at *placement) bool {
	if at.Rule == nil || at.Rule.Shadow || at.IsBackstop() {
		return false
	}
	return at.Tier != limit.CallerTier || search.PartOfStore(at.Name, at.Rule.Algorithm) == search.WholeLimit
}

func keepLarger(totals map[uint64]status.Total, hash uint64, total *status.Total) {
	if total.Used > totals[hash].Used {
		totals[hash] = *total
	}
}

// hashOfTotal identifies a rule's name, a customer and a period.
func (b *billing) hashOfTotal(t *status.Total) uint64 {
	return maphash.Bytes(b.seed, fmt.Appendf(nil, "%q %q %q %q %d", t.Rule, t.Client, t.Account, t.By, t.End.Unix()))
}

// hashOfFamily identifies a family of names, a customer and a period.
func (b *billing) hashOfFamily(kin *renames.Kinship, t *status.Total) uint64 {
	return maphash.Bytes(b.seed, fmt.Appendf(nil, "%q %q %q %q %d", kin.Family, t.Client, t.Account, t.By, t.End.Unix()))
}

// hashOfLimit is the same for the totals that one limit has under a key and under its hash.
func (b *billing) hashOfLimit(at *placement, kin *renames.Kinship, t *status.Total) uint64 {
	name := at.Counter
	if name.Key() != "" {
		name = name.WithKey(t.Client)
	}
	return maphash.Bytes(b.seed, fmt.Appendf(nil, "%q %s", kin.Stem, name))
}

// heldBack returns the totals that readPage has not returned. A counter that no rule charges is left out if it may be
// a former name of a listed one.
func (b *billing) heldBack() []status.Total {
	var totals []status.Total
	for _, f := range b.held {
		totals = append(totals, f.totals()...)
	}
	for hash, total := range b.removed {
		if _, isListed := b.listed[hash]; !isListed {
			totals = append(totals, total)
		}
	}
	return slices.DeleteFunc(totals, func(t status.Total) bool { return !b.selects(&t) })
}

func (b *billing) selects(t *status.Total) bool {
	return b.filter.MatchesRule(t.Tier, t.Rule) && (b.customer == nil || b.customer.owns(t))
}

// A family has one customer's totals of one period, under names that were charged together.
type family struct {
	former  largestTotals // by line; see [rules.Kinship]
	current largestTotals // by the result of hashOfLimit
}

// largestTotals has the largest total for each of a few hashes.
type largestTotals []hashedTotal

type hashedTotal struct {
	status.Total
	hash uint64
}

func (l *largestTotals) add(hash uint64, t *status.Total) {
	i := slices.IndexFunc(*l, func(other hashedTotal) bool { return other.hash == hash })
	switch {
	case i < 0:
		*l = append(*l, hashedTotal{*t, hash})
	case t.Used > (*l)[i].Used:
		(*l)[i].Total = *t
	}
}

// totals returns the totals to bill. In the period of a rename, each former name has its own earlier usage and all
// that the current names have. In later periods, the current names have everything.
func (f *family) totals() (totals []status.Total) {
	var common int64
	for _, t := range f.current {
		common += t.Used
	}
	sort.Slice(f.former, func(i, j int) bool {
		a, b := f.former[i], f.former[j]
		return cmp.Or(cmp.Compare(b.Used, a.Used), cmp.Compare(a.Rule, b.Rule), cmp.Compare(a.Tier, b.Tier)) < 0
	})
	if len(f.former) == 0 || f.former[0].Used <= common {
		for _, t := range f.current {
			totals = append(totals, t.Total)
		}
		return totals
	}
	totals = append(totals, f.former[0].Total)
	for _, t := range f.former[1:] {
		if t.Used > common {
			t.Used -= common
			totals = append(totals, t.Total)
		}
	}
	return totals
}
