package limiter

import (
	"errors"
	"fmt"

	"github.com/ringlimit/ringlimit/limit"
)

// explain rewords a problem that the checker describes in terms of rule files. Any other error stays as it is.
func (p *Policy) explain(err error) error {
	invalid, ok := errors.AsType[*limit.InputError](err)
	if !ok {
		return err
	}
	l := &p.limit
	var problem string
	switch {
	case invalid.Field == "limit.name" && l.Name == "":
		problem = "is empty"
	case invalid.Field == "limit.limit" && l.Limit < 0:
		problem = fmt.Sprintf("is %d; the number of requests must not be negative", l.Limit)
	case invalid.Field == "limit.window" && l.Algorithm == limit.Concurrency:
		problem = "does not apply to Algorithm(limit.Concurrency); pass AtOnce as the period"
	case invalid.Field == "limit.window" && l.Calendar != limit.NoCalendar:
		problem = "is a calendar period, which only limit.FixedWindow supports; remove the option Algorithm"
	case invalid.Field == "limit.window":
		problem = fmt.Sprintf("is %v; the period must be from %v to 100 years, such as time.Minute", l.Window, limit.MinWindow)
	case invalid.Field == "limit.timezone" && l.Calendar == limit.NoCalendar:
		problem = "needs the period CalendarDay, CalendarWeek, CalendarMonth or CalendarYear"
	case invalid.Field == "limit.burst" && l.Algorithm != limit.TokenBucket && l.Algorithm != limit.LeakyBucket:
		problem = "needs Algorithm(limit.TokenBucket) or Algorithm(limit.LeakyBucket)"
	default:
		return err
	}
	return &limit.InputError{Field: invalid.Field, Problem: problem}
}
