package transfer

import (
	"testing"

	"github.com/ringlimit/ringlimit/ring"
)

// In a rolling restart, the node that holds a partition may be its owner only in a ring that lasted for a moment.
func TestFormerRingsKeepShortLivedRings(t *testing.T) {
	var former formerRings
	var rings []*ring.Ring
	for i := range 3 * keptFormerRings {
		rings = append(rings, new(ring.Ring))
		former.add(rings[i], int64(i)*ms)
		if len(former) != min(i+1, keptFormerRings) || former[0].ring != rings[0] || former[len(former)-1].ring != rings[i] {
			t.Fatalf("after %d changes, %d rings are kept, or not the first and the last", i+1, len(former))
		}
	}
	former.add(nil, 2*(ringSettles+LongestPacing))
	if len(former) != 0 {
		t.Errorf("%d rings are kept after their handoffs", len(former))
	}
}
