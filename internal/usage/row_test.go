package usage

import (
	"testing"

	"github.com/ringlimit/ringlimit/limit"
)

func TestUsageShowsTheNameThatHasBorrowedLess(t *testing.T) {
	for _, remaining := range [][2]int64{{110, 120}, {120, 110}} {
		r := row{LimitUsage: limit.LimitUsage{Regional: true, RegionShare: 100, Remaining: remaining[0]}}
		other := r
		other.Remaining = remaining[1]
		r.merge(&other)
		if r.Remaining != 110 {
			t.Errorf("of %v, %d remain; want 110", remaining, r.Remaining)
		}
	}
}
