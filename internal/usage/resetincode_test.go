package usage_test

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

func TestAResetSearchesOnlyIfItMayMeanALimitInCode(t *testing.T) {
	for _, test := range []struct {
		hasLimitInCode bool
		rule           string
		searches       bool
	}{
		{false, "", false},
		{false, "monthly", false},
		{true, "monthly", false},
		{true, "", true},
		{true, "sms", true},
	} {
		w := newWorld(t, rules.PlainNames, everySetup)
		if test.hasLimitInCode {
			w.check(limit.Request{Key: "ann", Limit: sms(1)})
		}
		result, err := w.Reset(t.Context(), limit.Request{Key: "ann"}, test.rule)
		w.must(err)
		if searched, cleared := w.listings > 0, len(result.Cleared) > 0; searched != test.searches || cleared != test.searches {
			t.Errorf("%+v: %d searches, and the result %+v", test, w.listings, result)
		}
	}
}
