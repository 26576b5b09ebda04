package watch

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/ringlimit/ringlimit/internal/status"
)

// mergeDisagreements returns each disagreement that any node reports, once.
func mergeDisagreements(nodes []status.Node) []status.Disagreement {
	var all []status.Disagreement
	for _, n := range nodes {
		if n.Region == nil {
			continue
		}
		for _, d := range n.Region.Disagreements {
			if !slices.Contains(all, d) {
				all = append(all, d)
			}
		}
	}
	sort.SliceStable(all, func(i, j int) bool { return all[i].Region < all[j].Region })
	return all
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
