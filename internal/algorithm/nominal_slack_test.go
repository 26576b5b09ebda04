package algorithm

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestAutoDurabilityAppliesToTheNominalLimit(t *testing.T) {
	for durability, want := range map[limit.Durability]int64{limit.DurabilityAuto: 10, limit.DurabilitySync: 0, limit.DurabilityNone: -1} {
		counting, err := NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: limit.MaxLimit, Window: time.Hour, Durability: durability})
		if err != nil {
			t.Fatal(err)
		}
		sent, err := ParseSpec(EncodeSpec(counting.CountingToward(1000).Spec))
		if err != nil || Slack(sent) != want || TightSlack(sent) != want {
			t.Errorf("%v: got %+v with a slack of %d, %v; want %d", durability, sent, Slack(sent), err, want)
		}
		sent.Nominal = limit.Nominal{} // version 0.6.0 ignores it
		if Slack(sent) > 0 {
			t.Errorf("%v: an older owner has a slack of %d", durability, Slack(sent))
		}
	}
}
