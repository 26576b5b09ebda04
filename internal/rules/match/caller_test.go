package match

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestFieldsOfCallerLimit(t *testing.T) {
	for want, l := range map[string]limit.CallerLimit{
		`{"algorithm":"concurrency","limit":0,"name":"a"}`: {Name: "a", Algorithm: limit.Concurrency},
		`{"algorithm":"fixed_window","limit":1,"name":"a","timezone":"UTC","window":"day 1h"}`: {
			Name: "a", Algorithm: limit.FixedWindow, Limit: 1, Window: time.Hour, Calendar: limit.CalendarDay, Timezone: "UTC",
		},
		`{"algorithm":"token_bucket","burst":2,"durability":"sync","estimate":3,"limit":1,"name":"a","on_failure":"deny",` +
			`"shadow":true,"starts":"first_request","window":"1h"}`: {
			Name: "a", Algorithm: limit.TokenBucket, Limit: 1, Window: time.Hour, Starts: limit.StartsFirstRequest, Burst: 2, Estimate: 3,
			OnFailure: limit.FailDeny, Durability: limit.DurabilitySync, Shadow: true,
		},
	} {
		if got, err := json.Marshal(fieldsOfCallerLimit(&l)); err != nil || string(got) != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}
