package longtest

import "testing"

// skipRecorder notes a call of Skip instead of ending the test.
type skipRecorder struct {
	testing.TB
	skipped bool
}

func (r *skipRecorder) Skip(...any) { r.skipped = true }

func TestFlagChoosesTestsAndSizes(t *testing.T) {
	defer func(given bool) { *long = given }(*long)
	for _, c := range []struct {
		long, skipped bool
		size          int
	}{
		{long: false, skipped: !raceEnabled, size: 3},
		{long: true, skipped: false, size: 100},
	} {
		*long = c.long
		recorder := &skipRecorder{TB: t}
		Skip(recorder)
		if recorder.skipped != c.skipped {
			t.Errorf("-long=%t: skipped is %t, want %t", c.long, recorder.skipped, c.skipped)
		}
		if got := Size(3, 100); got != c.size {
			t.Errorf("-long=%t: Size(3, 100) = %d, want %d", c.long, got, c.size)
		}
	}
}
