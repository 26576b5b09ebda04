package play

import (
	"slices"
	"testing"
	"time"
)

func TestStallsFollowTheSeed(t *testing.T) {
	var s Stalls
	if err := s.Set("100ms-300ms"); err != nil {
		t.Fatal(err)
	}
	combinations := map[[3]bool]bool{}
	for number := range uint64(100) {
		gap, lengths := s.round(7, number, 3)
		sameGap, more := s.round(7, number, 5)
		if gap != sameGap || !slices.Equal(lengths, more[:3]) {
			t.Fatalf("round %d: %v after %v, but with more nodes %v after %v", number, lengths, gap, more, sameGap)
		}
		otherGap, _ := s.round(8, number, 3)
		if gap == otherGap {
			t.Fatalf("round %d ignores the seed", number)
		}
		var stalled [3]bool
		for i, d := range lengths {
			stalled[i] = d > 0
			if stalled[i] && (d < 100*time.Millisecond || d > 300*time.Millisecond) {
				t.Fatalf("round %d has a stall of %v", number, d)
			}
		}
		combinations[stalled] = true
	}
	if len(combinations) != 8 {
		t.Errorf("only these combinations of nodes stall: %v", combinations)
	}
}
