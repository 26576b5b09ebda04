package reports

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// The owner needs the report for the total of the period.
func TestAReportOutlastsItsCalendarPeriod(t *testing.T) {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 5, Calendar: limit.CalendarDay})
	if err != nil {
		t.Fatal(err)
	}
	end := time.Date(2027, time.March, 1, 0, 0, 0, 0, time.UTC)
	q := NewQueue(Config{Partitions: 1})
	q.Add(end.UnixNano()-1, &owner.Call{Charge: algorithm.Charge{Counter: []byte("alice"), Rule: rule, Cost: 1}})
	q.dropExpired(&q.lanes[0].allowed, end.Add(time.Hour).UnixNano())
	if q.IsEmpty() {
		t.Error("the report is dropped at the end of its period")
	}
	q.dropExpired(&q.lanes[0].allowed, end.AddDate(0, 0, 1).UnixNano())
	if !q.IsEmpty() {
		t.Error("the report stays after the total is gone")
	}
}
