package load

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestParseSpread(t *testing.T) {
	for text, want := range map[string]int{"one": 1, "uniform-10k": 10_000, "uniform-1M": 1_000_000, "uniform-7": 7} {
		got, err := ParseSpread(text)
		if got != want || err != nil {
			t.Errorf("%s: %d, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "one-3", "uniform", "uniform-0", "uniform-11M", "uniform-99999999999M", "flat-10", "uniform-k"} {
		if got, err := ParseSpread(text); err == nil {
			t.Errorf("%q is %+v, want an error", text, got)
		}
	}
}

// Every rival gets the same keys, each a name of the spread.
func TestKeys(t *testing.T) {
	for _, s := range []int{1, 100} {
		a, b, seen := NewKeys(s), NewKeys(s), map[string]int{}
		for i := range 20_000 {
			if a.at(i) != b.at(i) {
				t.Fatalf("%v: two sequences", s)
			}
			seen[a.at(i)]++
		}
		for name := range seen {
			if i := strings.TrimPrefix(name, "customer-"); len(i) != 8 {
				t.Errorf("%v: a key %q", s, name)
			}
		}
		first := seen[Name(0)]
		switch {
		case s == 1 && first != 20_000,
			s == 100 && (len(seen) != 100 || first < 120 || first > 300):
			t.Errorf("%v: %d keys, the first %d times, number 20 %d times", s, len(seen), first, seen[Name(20)])
		}
	}
}

// What is counted is what was answered within the slice.
func TestRunCountsTheSlice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		marks := 0
		o, err := Run(t.Context(), Spec{
			Callers: 4, Keys: NewKeys(10), Timed: 1,
			Warm: 105 * time.Millisecond, Slice: 1000 * time.Millisecond,
		}, func(int) Ask {
			return func(context.Context, string) (bool, error) {
				time.Sleep(10 * time.Millisecond)
				return true, nil
			}
		}, func() { marks++ })
		if err != nil || marks != 2 || o.Checks != 4*100 || o.Took != time.Second {
			t.Errorf("%d checks in %v, %d marks, %v; want 400 in 1 s", o.Checks, o.Took, marks, err)
		}
		if p := o.Waits.ValueAtQuantile(50); o.Waits.TotalCount() != 400 || p < 9_900_000 || p > 10_100_000 {
			t.Errorf("%d waits, p50 %d ns; want 400 of 10 ms", o.Waits.TotalCount(), p)
		}
	})
}

// One question in so many of a caller is timed.
func TestRunTimesSome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, err := Run(t.Context(), Spec{Callers: 1, Keys: NewKeys(1), Timed: 8, Slice: 801 * time.Millisecond},
			func(int) Ask {
				return func(context.Context, string) (bool, error) { time.Sleep(time.Millisecond); return true, nil }
			}, func() {})
		if err != nil || o.Checks < 799 || o.Waits.TotalCount() < 99 || o.Waits.TotalCount() > 101 {
			t.Errorf("%d checks, %d timed, %v; want 800 and 100", o.Checks, o.Waits.TotalCount(), err)
		}
	})
}

// A wrong verdict or an error at any time spoils the whole.
func TestRunRefusesToCountNonsense(t *testing.T) {
	broken := errors.New("broken")
	for name, tt := range map[string]struct {
		refused  bool
		admitted bool
		err      error
		want     string
	}{
		"an error":             {false, true, broken, "broken"},
		"refused, not to be":   {false, false, nil, "a check got the wrong verdict: allowed is false"},
		"admitted, not to be":  {true, true, nil, "a check got the wrong verdict: allowed is true"},
		"refused as it has to": {true, false, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var asked atomic.Int64
				_, err := Run(t.Context(), Spec{
					Callers: 2, Keys: NewKeys(1), Timed: 1, Refused: tt.refused,
					Warm: 100 * time.Millisecond, Slice: time.Second,
				}, func(int) Ask {
					return func(context.Context, string) (bool, error) {
						time.Sleep(time.Millisecond)
						if asked.Add(1) != 20 { // one wrong answer, while it warms up
							return !tt.refused, nil
						}
						return tt.admitted, tt.err
					}
				}, func() {})
				if got := errText(err); got != tt.want {
					t.Errorf("%q, want %q", got, tt.want)
				}
			})
		})
	}
}

func errText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
