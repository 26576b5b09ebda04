package limiter

import (
	"math"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// These constants can be passed in place of a duration.
const (
	// AtOnce limits how many requests or jobs run at the same time:
	//
	//	rl.Policy("exports", 3, limiter.AtOnce)
	AtOnce time.Duration = math.MinInt64

	// CalendarDay is a quota that returns at midnight; see [Timezone].
	CalendarDay time.Duration = math.MinInt64 + 1

	// CalendarMonth is a quota that returns on the first day of each month; see [Timezone] and [BillingDay].
	CalendarMonth time.Duration = math.MinInt64 + 2

	// CalendarWeek is a quota that returns each Monday; see [Timezone].
	CalendarWeek time.Duration = math.MinInt64 + 3

	// CalendarYear is a quota that returns on January 1; see [Timezone].
	CalendarYear time.Duration = math.MinInt64 + 4
)

// Timezone sets the time zone of a calendar period such as [CalendarDay], for example "Europe/Berlin". The default is UTC.
// If the program's machine may have no time zone database, import [time/tzdata].
func Timezone(name string) Option {
	return named("Timezone", func(o *options) { o.limit.Timezone = name })
}

// Shadow makes a limit a dry run. The limit counts requests, and the dashboard, the metrics and "ringlimit top" show whom
// it would deny. It never denies, delays or fails a request, and sets no headers. It has its own counters, so clients
// start at zero when you remove the option. A banned client is still denied.
//
// The verdict of a direct call has no numbers of its own. The limit's decision is in [limit.Verdict.Limits].
func Shadow() Option {
	return func(o *options) { o.limit.Shadow = true }
}

// Algorithm selects how requests are counted. The default is [limit.SlidingWindow]. For a calendar
// period, it is [limit.FixedWindow]. A change of the algorithm resets the limit's usage, except between
// SlidingWindow and [limit.SlidingWindowCounter].
func Algorithm(algorithm limit.Algorithm) Option {
	return named("Algorithm", func(o *options) { o.limit.Algorithm = algorithm })
}

// Burst sets the size of a token bucket, or the length of a leaky bucket's queue. The default, which 0 also selects,
// is the limit's number. With [limit.NoQueue], a leaky bucket denies a request instead of delaying it.
func Burst(n int64) Option {
	return named("Burst", func(o *options) { o.limit.Burst = n })
}

// OnFailure selects what happens if the owner of a counter does not answer. The default is
// [limit.FailLocal]. With [limit.FailAllow], a middleware also allows requests while the Go client
// cannot reach its cluster.
//
// A call that can wait keeps waiting instead, unless all its policies have been given this option with FailLocal or FailAllow.
func OnFailure(onFailure limit.OnFailure) Option {
	return func(o *options) {
		o.limit.OnFailure = onFailure
		o.asksToFallBack = onFailure != limit.FailDeny
	}
}

// Durability selects how much usage may be lost if an instance crashes. The default is [limit.DurabilityAuto].
func Durability(durability limit.Durability) Option {
	return named("Durability", func(o *options) { o.limit.Durability = durability })
}

// callerLimit returns the limit as a check carries it.
func (o *options) callerLimit(name string, n int64, per time.Duration) limit.CallerLimit {
	l := o.limit
	l.Name = o.fullName(name)
	switch per {
	case AtOnce:
		l = limit.CallerLimit{Name: l.Name, Algorithm: limit.Concurrency, OnFailure: l.OnFailure, Shadow: l.Shadow}
	case CalendarDay:
		o.setCalendar(&l, limit.CalendarDay)
	case CalendarMonth:
		o.setCalendar(&l, limit.CalendarMonth)
	case CalendarWeek:
		o.setCalendar(&l, limit.CalendarWeek)
	case CalendarYear:
		o.setCalendar(&l, limit.CalendarYear)
	default:
		o.setWindow(&l, per)
	}
	l.Limit = n
	return l
}

// setCalendar ignores the defaults of the Limiter that a calendar cannot have.
func (o *options) setCalendar(l *limit.CallerLimit, calendar limit.Calendar) {
	l.Calendar = calendar
	if !o.has("Algorithm") {
		l.Algorithm = 0
	}
	if !o.has("Burst") {
		l.Burst = 0
	}
}

func (o *options) setWindow(l *limit.CallerLimit, window time.Duration) {
	l.Window = window
	if !o.has("Timezone") {
		l.Timezone = ""
	}
}
