package owner

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

func TestAKeptWindowOutlivesItsCounterAndThenExpires(t *testing.T) {
	tab := holding(Config{Partitions: 1})
	hourly := mustRule(t, per(1, time.Hour, limit.SlidingWindowLog))
	perSecond := mustRule(t, per(9, time.Second, limit.SlidingWindowLog))
	allows := func(after time.Duration, rule *algorithm.Rule) bool {
		tab.Sweep(start+int64(after), 1)
		v, err := answer(tab, start+int64(after), on(tab, callerPrefix+"api", rule))
		return err == nil && v.Allowed
	}
	if !allows(0, hourly) || !allows(time.Second, perSecond) {
		t.Fatal("the first call of a service is denied")
	}
	if allows(time.Minute, hourly) {
		t.Error("the hourly limit has forgotten its usage")
	}
	tab.Sweep(start+int64(time.Hour), 1)
	if kept := tab.partitions[0].otherWindows; kept != nil {
		t.Errorf("after an hour, the owner still keeps %v", kept)
	}
	check(t, tab)
}
