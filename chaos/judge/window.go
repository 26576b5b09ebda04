package judge

import (
	"cmp"
	"fmt"
	"slices"
)

// edge is a beginning of a window at which an admission starts or ceases to lie in it.
type edge struct{ at, by int64 }

// everyWindow judges each sliding log by its fullest window. The total of a life of several windows would hide
// one that had too much behind another that had too little.
func (c *Case) everyWindow() (lines []Line) {
	edges := map[uint32][]edge{}
	for r := range c.History.Records() {
		// It was charged at some time between call and return, so it counts for the windows that hold both.
		class := c.Keys.Class(r.Key)
		if r.Allowed && r.ByOwner() && (class.Algorithm == "sliding_window" || class.Algorithm == "sliding_window_log") && r.Latency() < class.Window {
			cost := int64(r.Cost)
			edges[r.Key] = append(edges[r.Key], edge{r.Return - int64(class.Window) + 1, cost}, edge{r.Call + 1, -cost})
		}
	}
	most := map[string]int64{}
	for key := range edges {
		name := c.Keys.Class(key).Name
		most[name] = max(most[name], fullest(edges[key]))
	}
	for _, class := range c.Keys.Classes() {
		if n, ok := most[class.Name]; ok {
			name := fmt.Sprintf("%s: extra admissions in any one window, a key", class.Name)
			lines = append(lines, bound(name, c.promised(class), max(0, n-class.Limit), "the fullest had %d of %d", n, class.Limit))
		}
	}
	return lines
}

func fullest(edges []edge) (most int64) {
	slices.SortFunc(edges, func(a, b edge) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.by, b.by)) })
	sum := int64(0)
	for _, e := range edges {
		sum += e.by
		most = max(most, sum)
	}
	return most
}
