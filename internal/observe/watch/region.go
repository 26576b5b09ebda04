package watch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/status"
)

// mergeRegion puts together what the nodes say of their region. It returns nil if none of them is in one.
func mergeRegion(nodes []status.Node) *status.Region {
	var all status.Region
	var links []status.Link
	for _, n := range nodes {
		r := n.Region
		if r == nil {
			continue
		}
		all.Name, all.Borrowing = cmp.Or(all.Name, r.Name), all.Borrowing+r.Borrowing
		links, all.WaitsFor = append(links, r.Links...), append(all.WaitsFor, r.WaitsFor...)
		for _, d := range r.Disagreements {
			if !slices.Contains(all.Disagreements, d) {
				all.Disagreements = append(all.Disagreements, d)
			}
		}
	}
	if all.Name == "" {
		return nil
	}
	slices.SortStableFunc(all.Disagreements, func(a, b status.Disagreement) int { return cmp.Compare(a.Region, b.Region) })
	slices.Sort(all.WaitsFor)
	all.WaitsFor = slices.Compact(all.WaitsFor)
	worst := fold(links, func(l status.Link) string { return l.Region }, worseLink)
	all.Links = first(worst, len(worst), func(a, b status.Link) int { return cmp.Compare(a.Region, b.Region) })
	return &all
}

// worseLink is the one that is down, or else the slower. Each owner borrows over its own link, so a good one
// does not make up for a bad one.
func worseLink(a, b status.Link) status.Link {
	if a.Up && (!b.Up || b.RoundTripMS > a.RoundTripMS) {
		return b
	}
	return a
}

func (f *findings) ofRegion() {
	if f.Region == nil {
		return
	}
	for _, l := range f.Region.Links {
		if l.Up {
			continue
		}
		// The reason is cut, since the other region may have chosen its words.
		advice := fmt.Sprintf("This region keeps its own share of each global limit, but cannot borrow from that region. Check that region's nodes, its connect addresses and the certificates. Reason: %.300s", l.Problem)
		f.at(status.Warning, "The link to region "+l.Region+" is down on", advice, func(n *status.Node) bool {
			return n.Region != nil && slices.ContainsFunc(n.Region.Links, func(own status.Link) bool { return own.Region == l.Region && !own.Up })
		})
	}
	f.ofDisagreements()
	if waitsFor := f.Region.WaitsFor; len(waitsFor) > 0 {
		f.add(status.Warning, fmt.Sprintf("The updated region list has not reached: %.200s", listed(waitsFor)),
			"Until it does, part of each global limit is unavailable. Give all regions the same list, or mark a dead region with gone: true.")
	}
}

func (f *findings) ofDisagreements() {
	const noLimit = "no such rule with scope: global"
	for _, d := range f.Region.Disagreements {
		advice := "Rules do not replicate between regions. Give both regions the same rule; until then, they cannot share this limit."
		kind, name, named := strings.Cut(d.Entity, "/")
		owner := fmt.Sprintf("%s %q", kind, name)
		if !named {
			owner = "a client"
			advice += " To see which client it is, run ringlimit status in " + d.Region + "."
		}
		text := fmt.Sprintf("Regions disagree about the rule %q of %s: %s has %s, but %s has %s",
			d.Rule, owner, f.Region.Name, cmp.Or(d.Here, noLimit), d.Region, cmp.Or(d.There, noLimit))
		f.add(status.Warning, text, advice)
	}
}
