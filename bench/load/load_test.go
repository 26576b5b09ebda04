package load

import (
	"strings"
	"testing"
)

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
		for i := range int64(20_000) {
			if a.At(i) != b.At(i) {
				t.Fatalf("%v: two sequences", s)
			}
			seen[a.At(i)]++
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
