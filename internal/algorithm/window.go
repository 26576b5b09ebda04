package algorithm

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/limit"
)

// ParseWindow parses a window as written in rule files: a duration such as 60s or 7d, or a calendar period. The
// error is a *[limit.SpecError].
func ParseWindow(text string) (time.Duration, limit.Calendar, error) {
	for c := limit.CalendarDay; c <= limit.CalendarYear; c++ {
		if c.String() == text {
			return 0, c, nil
		}
	}
	var problem string
	window, err := duration.Parse(text)
	switch {
	case err == nil && window == 0:
		problem = `must be longer than 0, like 60s; for "never" write limit: 0`
	case err == nil:
		return window, limit.NoCalendar, nil
	case text != "" && strings.Trim(text, "0123456789.") == "":
		problem = "lacks a unit; write 60s, 5m or 24h"
	default:
		problem = "must be a duration, like 500ms, 60s, 5m, 24h or 7d; fixed_window also takes day, week, month and year"
	}
	return 0, limit.NoCalendar, &limit.SpecError{Field: "window", Problem: fmt.Sprintf("is %.64q; it %s", text, problem)}
}
