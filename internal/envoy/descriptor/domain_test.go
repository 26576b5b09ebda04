package descriptor

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

func TestLawPatternsAreRegularExpressions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pattern := rapid.StringMatching(`[ab*]{0,6}`).Draw(t, "pattern")
		model := regexp.MustCompile("^" + strings.ReplaceAll(pattern, "*", ".*") + "$")
		for _, text := range rapid.SliceOfN(rapid.StringMatching(`[ab/]{0,6}`), 30, 30).Draw(t, "texts") {
			if got := matches(pattern, text); got != model.MatchString(text) {
				t.Fatalf("%q matches %q: %v", pattern, text, got)
			}
		}
	})
}

// Data directories and other nodes have counters under these names.
func TestCounterNamesStay(t *testing.T) {
	spec := &limit.Spec{Algorithm: limit.FixedWindow, Window: time.Minute}
	if got := fmt.Sprintf("%x", nameCounter("edge", []Pair{{"user", "ann"}}, nil, spec)); got != "00008d7bb15eeeef55318ea4029f52aeac49" {
		t.Error(got)
	}
}
