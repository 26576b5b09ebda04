package usage

import (
	"context"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/listing"
	"github.com/ringlimit/ringlimit/owner/search"
)

// heldTotalsPerVisit is how many of the totals that were held back are passed on at a time.
const heldTotalsPerVisit = 1000

// ListTotals is like [View.ListUsage] for the totals of the previous calendar period.
func (v *View) ListTotals(ctx context.Context, list Lister, filter status.CounterFilter, visit func(totals []status.Total, done float64) error) error {
	x, err := v.newExport(ctx, filter)
	if err != nil {
		return err
	}
	b := &billing{export: x, customer: v.selectedCustomer(x.set, &filter), held: map[uint64]status.Total{}, removed: map[uint64]status.Total{}}
	err = list(ctx, func(page *listing.Page) error {
		return visit(b.readPage(x.listedPage(page)), page.Done)
	})
	if err != nil {
		return err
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

	held    map[uint64]status.Total // of limits with several names, by the limit's current name and the period
	removed map[uint64]status.Total // of counters that no rule charges any more, by the result of hashOfTotal
}

// readPage returns the totals of a page that need not be held back.
func (b *billing) readPage(page *listing.Page) (totals []status.Total) {
	now := b.view.cfg.Now()
	for i := range page.Entries {
		entry := &page.Entries[i]
		kept := entry.Total(now.UnixNano(), now.UnixNano())
		if kept.Used == 0 {
			continue
		}
		at, isCharged := b.identify(entry, now)
		if !isCharged {
			at = placementOfRemoved(entry)
		}
		if !isBilled(&at) {
			continue
		}
		b.applyAlias(&at)
		total := status.Total{Tier: at.Tier, Rule: at.Name, Client: b.shownClient(&at.Counted), Account: at.Account, By: at.Others, Used: kept.Used}
		total.Start, total.End = kept.Period()
		if b.credentials[total.Client] {
			total.Client = countername.HideKey(total.Client)
		}
		if hash, isLinked := b.keyedHashes[at.Client]; isLinked {
			total.Client = hash
		}
		if !isCharged {
			keepLarger(b.removed, b.hashOfTotal(&total), &total)
			continue
		}
		b.listed[b.hashOfTotal(&total)] = struct{}{}
		switch {
		case !b.selects(&total):
		case b.hasSeveralNames():
			keepLarger(b.held, b.hashOfLimit(&at, &total), &total)
		default:
			totals = append(totals, total)
		}
	}
	return totals
}

// placementOfRemoved describes a counter by its name alone. A plan that is withdrawn still has to be billed. The
// result has no Rule if the counter is not that of a rule.
func placementOfRemoved(entry *owner.Entry) placement {
	c, ok := rules.ParseCounter(entry.Name)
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

// hashOfLimit is the same for the totals that one limit has under its several names.
func (b *billing) hashOfLimit(at *placement, t *status.Total) uint64 {
	name := at.Counter
	for renamed := range b.reader.NewNames(at.Counter) { // it may be the current name in another tier
		name = renamed
		break
	}
	if countername.Key(name) != "" {
		name = countername.WithKey(name, t.Client)
	}
	return maphash.Bytes(b.seed, fmt.Appendf(nil, "%s %d", name, t.End.Unix()))
}

// heldBack returns the totals that readPage has not returned. A counter that no rule charges is left out if it may be
// a former name of a listed one.
func (b *billing) heldBack() []status.Total {
	totals := slices.Collect(maps.Values(b.held))
	for hash, total := range b.removed {
		if _, isListed := b.listed[hash]; !isListed && b.selects(&total) {
			totals = append(totals, total)
		}
	}
	return totals
}

func (b *billing) selects(t *status.Total) bool {
	return b.filter.MatchesRule(t.Tier, t.Rule) && (b.customer == nil || b.customer.owns(t))
}
