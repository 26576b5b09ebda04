package usage

import (
	"cmp"
	"slices"
	"sort"

	"github.com/ringlimit/ringlimit/internal/status"
)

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
