package verdicts

import (
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

func TestCharged(t *testing.T) {
	enforced, other, shadow := &algorithm.Rule{Name: "enforced"}, &algorithm.Rule{Name: "other"}, &algorithm.Rule{Name: "shadow", Shadow: true}
	admitted := func(r *algorithm.Rule, s limit.Source) limit.Verdict {
		return limit.Verdict{Allowed: true, Rule: r.Public(), Source: s}
	}
	for name, test := range map[string]struct {
		v    limit.Verdict
		want []*algorithm.Rule
	}{
		"the owner":              {admitted(enforced, limit.SourceOwner), []*algorithm.Rule{enforced}},
		"the owner, a hop away":  {admitted(enforced, limit.SourceForwarded), []*algorithm.Rule{enforced}},
		"a fallback":             {admitted(enforced, limit.SourceFallback), []*algorithm.Rule{enforced}},
		"a refusal":              {limit.Verdict{Rule: enforced.Public(), Source: limit.SourceOwner}, nil},
		"no limit":               {limit.Verdict{Allowed: true}, nil},
		"several":                {limit.Combine([]limit.Verdict{admitted(enforced, limit.SourceOwner), admitted(other, limit.SourceForwarded)}), []*algorithm.Rule{enforced, other}},
		"one of them a fallback": {limit.Combine([]limit.Verdict{admitted(enforced, limit.SourceFallback), admitted(other, limit.SourceForwarded)}), []*algorithm.Rule{enforced, other}},
		"one refuses":            {limit.Combine([]limit.Verdict{admitted(enforced, limit.SourceOwner), {Rule: other.Public(), Source: limit.SourceOwner}}), nil},
		"shadow refuses":         {limit.Combine([]limit.Verdict{admitted(enforced, limit.SourceOwner), {Rule: shadow.Public(), Source: limit.SourceOwner}}), []*algorithm.Rule{enforced}},
		"shadow alone":           {limit.Combine([]limit.Verdict{admitted(shadow, limit.SourceOwner)}), []*algorithm.Rule{shadow}},
	} {
		if got := Charged(&test.v); !slices.Equal(got, test.want) {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}
