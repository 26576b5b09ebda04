package algorithm

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

func TestLawAPackedPeriodLosesNothing(t *testing.T) {
	calendars := []limit.Calendar{limit.CalendarDay, limit.CalendarWeek, limit.CalendarMonth, limit.CalendarYear}
	zones := []string{"UTC", "America/New_York", "Asia/Kathmandu"}
	upTo := func(usual, most int64) *rapid.Generator[int64] {
		return rapid.OneOf(rapid.Int64Range(0, usual), rapid.Int64Range(usual-1, usual+2), rapid.Int64Range(0, most))
	}
	const usualCount, usualReturned = 1<<40 - 1, 1<<22 - 1
	counts := upTo(usualCount, maxCount)
	rapid.Check(t, func(t *rapid.T) {
		f := newFixedWindow(limit.Spec{
			Calendar: rapid.SampledFrom(calendars).Draw(t, "calendar"),
			Timezone: rapid.SampledFrom(zones).Draw(t, "zone"),
		})
		day := rapid.IntRange(0, 36500).Draw(t, "day")
		start, end := f.windowAt(time.Date(2027, 1, day, 0, 0, 0, 0, time.UTC).UnixNano())
		total := f.emptyTotal(start, end)
		total.Used = counts.Draw(t, "used")
		total.returned = upTo(usualReturned, maxReturned).Draw(t, "returned")

		var s State
		delay := upTo(maxTransit, halfDay).Draw(t, "delay")
		at := rapid.SampledFrom([]int64{0, start - 1, start, end}).Draw(t, "window")
		if at != 0 {
			s.A, s.B = f.windowAt(at)
			s.B += delay
			s.C = counts.Draw(t, "count")
		}
		packed, fits := PackPeriod(&s, total)
		isUsual := at != start-1 && delay <= maxTransit && max(s.C, total.Used) <= usualCount && total.returned <= usualReturned
		if isUsual && !fits {
			t.Fatalf("%+v does not fit beside %+v", total, s)
		}
		if !fits {
			total = Total{}
		}
		next := State{A: s.A, B: s.B, C: counts.Draw(t, "next count")}
		if packed.Recount(&next) {
			s = next
		}
		a, b := packed.Window()
		if a != s.A || b != s.B || packed.Count() != s.C || packed.Total() != total {
			t.Fatalf("%+v and %+v became %d, %d, %d and %+v", s, total, a, b, packed.Count(), packed.Total())
		}
	})
}
