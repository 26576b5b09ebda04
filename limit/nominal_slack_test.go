package limit

import (
	"testing"
	"time"
)

func TestAutoDurabilityAppliesToTheNominalLimit(t *testing.T) {
	for durability, want := range map[Durability]int64{DurabilityAuto: 10, DurabilitySync: 0, DurabilityNone: -1} {
		counting, err := NewRule(Spec{Algorithm: FixedWindow, Limit: MaxLimit, Window: time.Hour, Durability: durability})
		if err != nil {
			t.Fatal(err)
		}
		sent, err := ParseSpec(counting.CountingToward(1000).Encode())
		if err != nil || sent.Slack() != want || sent.TightSlack() != want {
			t.Errorf("%v: got %+v with a slack of %d, %v; want %d", durability, sent, sent.Slack(), err, want)
		}
		sent.Nominal = Nominal{} // version 0.6.0 ignores it
		if sent.Slack() > 0 {
			t.Errorf("%v: an older owner has a slack of %d", durability, sent.Slack())
		}
	}
}
