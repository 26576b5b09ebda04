package watch

import (
	"math"

	"github.com/apache/datasketches-go/hll"
)

// distinctBits is the size of a sketch: a KiB at most, which counts a hundred clients exactly and more to
// within 3 % or so. The library's errors are about sizes, which are constant here.
const distinctBits = 10

func newDistinct() hll.HllSketch {
	s, _ := hll.NewHllSketch(distinctBits, hll.TgtHllTypeHll8)
	return s
}

// union counts each client once, in however many sketches it is.
func union(all []hll.HllSketch) hll.HllSketch {
	u, _ := hll.NewUnion(distinctBits)
	for _, s := range all {
		_ = u.UpdateSketch(s)
	}
	s, _ := u.GetResult(hll.TgtHllTypeHll8)
	return s
}

// countDistinct says how many clients the sketches of reports have together.
func countDistinct(encoded [][]byte) int64 {
	var all []hll.HllSketch
	for _, data := range encoded {
		if len(data) == 0 {
			continue
		}
		if s, err := hll.NewHllSketchFromSlice(data, true); err == nil {
			all = append(all, s)
		}
	}
	n, _ := union(all).GetEstimate()
	return int64(math.Round(n))
}
