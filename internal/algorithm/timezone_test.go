package algorithm

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestMissingTimezoneDatabaseNamesTheImport(t *testing.T) {
	const advice = `import _ "time/tzdata"`
	noDatabase := func(string) (*time.Location, error) { return nil, errors.New("unknown time zone") }
	if err := checkTimezoneName("Asia/Tokyo", noDatabase); err == nil || !strings.Contains(err.Problem, advice) {
		t.Errorf("without a database, the error is %v", err)
	}
	if err := checkTimezoneName("Asia/Tokio", time.LoadLocation); err == nil || strings.Contains(err.Problem, advice) {
		t.Errorf("for a misspelled name, the error is %v", err)
	}
}

func TestRulesShareTheirTimezone(t *testing.T) {
	const rules = 200
	zones := map[*time.Location]bool{}
	for n := range int64(rules) {
		rule, err := NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: n, Calendar: limit.CalendarMonth, Timezone: exampleTimezone})
		if err != nil {
			t.Fatal(err)
		}
		zones[rule.compiled().strategy.(*fixedWindow).zone] = true
	}
	if len(zones) > rules*3/4 { // with the race detector, a sync.Pool drops a quarter of what it is given
		t.Errorf("%d rules have %d copies of their zone", rules, len(zones))
	}
}
