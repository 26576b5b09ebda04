package sim

import "github.com/ringlimit/ringlimit/limit"

// splitFallbacks counts what on_failure has allowed for a replicated key while links were broken.
type splitFallbacks struct{ byCopies, byShares int64 }

func (f *splitFallbacks) add(byCopies bool) {
	if byCopies {
		f.byCopies++
	} else {
		f.byShares++
	}
}

// fallbackAllowance is how much on_failure may add to the excess of a key: no more than it has
// allowed, and no more than one limit and what refills between its first and its last admission. In a split, the nodes
// that reach no copy may add their shares to what a second copy allows. These keys send no reports, so a new owner
// also allows again, once, what the other copy's tally had allowed. fallbackquota.go has the bound with reports.
func (o *oracle) fallbackAllowance(k *key) int64 {
	count := len(k.byFallback)
	if count == 0 {
		return 0
	}
	first, last := k.byFallback[0], k.byFallback[count-1]
	l, window := o.limit(k), int64(k.old.Window)
	refill := l * (last - first) / window
	if k.old.Algorithm == limit.FixedWindow { // it refills at once
		refill = l * ((last+skewed)/window - (first-skewed)/window)
	}
	neverReported := min(k.inSplit.byCopies, l)
	return min(int64(count)-k.inSplit.byShares, l+refill+neverReported) + min(k.inSplit.byShares, l+refill)
}
