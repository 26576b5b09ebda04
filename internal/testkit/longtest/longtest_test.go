package longtest

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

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

func TestSample(t *testing.T) {
	defer func(given bool) { *long = given }(*long)
	cases := []int{1, 2, 3, 4, 5}
	for given, want := range map[bool][]int{false: {1, 3, 5}, true: cases} {
		*long = given
		if got := Sample(2, cases); !slices.Equal(got, want) {
			t.Errorf("-long=%t: got %v, want %v", given, got, want)
		}
	}
}

func TestChecksAppliesToOneTest(t *testing.T) {
	count := func(t *testing.T) (n int) {
		rapid.Check(t, func(*rapid.T) { n++ })
		return n
	}
	usual := count(t)
	t.Run("fewer", func(t *testing.T) {
		want := 7
		if *long || raceEnabled {
			want = usual
		}
		Checks(t, 7)
		if got := count(t); got != want {
			t.Errorf("%d inputs were tried, want %d", got, want)
		}
	})
	if got := count(t); got != usual {
		t.Errorf("%d inputs were tried afterward, want %d", got, usual)
	}
}
