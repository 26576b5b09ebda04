package limiter

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
)

func TestABrokenRuleFileLeavesTheRulesForAnOutage(t *testing.T) {
	for _, ignorePathCase := range []bool{false, true} {
		latest := &latestRules{ignorePathCase: ignorePathCase}
		latest.use(new(rules.Set))
		before := latest.set.Load()
		if err := latest.Apply(nil, ""); err != nil || latest.set.Load() != before {
			t.Errorf("ignoring the case of paths: %v; the rules were replaced, or Apply returned %v", ignorePathCase, err)
		}
	}
}
