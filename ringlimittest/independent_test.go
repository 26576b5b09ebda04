package ringlimittest_test

import (
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func drawCallerLimit(t *rapid.T) limit.CallerLimit {
	algorithms := []limit.Algorithm{
		limit.SlidingWindow, limit.TokenBucket, limit.LeakyBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter,
	}
	l := limit.CallerLimit{
		Name:      rapid.SampledFrom([]string{"api", "login"}).Draw(t, "name"),
		Algorithm: rapid.SampledFrom(algorithms).Draw(t, "algorithm"),
		Limit:     rapid.Int64Range(1, 5).Draw(t, "limit"),
		Window:    rapid.SampledFrom([]time.Duration{time.Second, time.Minute, 24 * time.Hour}).Draw(t, "window"),
	}
	if l.Algorithm == limit.FixedWindow && rapid.Bool().Draw(t, "by the calendar") {
		l.Window, l.Calendar = 0, limit.CalendarDay
	}
	return l
}

// A dry run, and a limit with another name or period, never change what a limit in code answers.
func TestLawOtherLimitsChangeNoCount(t *testing.T) {
	pauses := []time.Duration{0, 0, 300 * time.Millisecond, 2 * time.Second, 3 * time.Minute}
	rapid.Check(t, func(t *rapid.T) {
		own := drawCallerLimit(t)
		alone, beside := ringlimittest.New(nil), ringlimittest.New(nil)
		for range 40 {
			pause := rapid.SampledFrom(pauses).Draw(t, "pause")
			alone.Advance(pause)
			beside.Advance(pause)

			other := drawCallerLimit(t)
			isSameLimit := other.Name == own.Name && other.Window == own.Window
			other.Shadow = isSameLimit || rapid.Bool().Draw(t, "dry run")
			req := limit.Request{Key: "ann", Claimed: true, IP: netip.MustParseAddr("192.0.2.1"), Limit: &other}
			var err error
			switch rapid.IntRange(0, 5).Draw(t, "call") {
			case 0:
				_, err = beside.Refund(t.Context(), req)
			case 1:
				_, err = beside.Reset(t.Context(), req, "")
			default:
				_, err = beside.Check(t.Context(), req)
			}

			req.Limit = &own
			want, wantErr := alone.Check(t.Context(), req)
			got, gotErr := beside.Check(t.Context(), req)
			if err != nil || wantErr != nil || gotErr != nil {
				t.Fatal(err, wantErr, gotErr)
			}
			if got.Allowed != want.Allowed || got.Remaining != want.Remaining || got.RetryAfter != want.RetryAfter {
				t.Fatalf("after %+v, the limit answers %+v, want %+v", other, got, want)
			}
		}
	})
}
