package limiter

import (
	"net/http"

	"github.com/ringlimit/ringlimit/limit"
)

// BillingDay takes the day on which a [CalendarMonth] starts from the request. The day is from 1 to 31, and a month
// that is too short for it starts on its last day. If the function returns 0, the billing_day of the client's entry in
// the rules applies, or else the first of the month. A month that has usage keeps its end when the day changes.
//
//	rl.Limit("api", 10_000, limiter.CalendarMonth, limiter.By(customerID), limiter.BillingDay(func(r *http.Request) int {
//		return billingDays[customerID(r)]
//	}))
//
// Without an HTTP request, pass the day to [Policy.WithBillingDay].
func BillingDay(day func(r *http.Request) int) Option {
	return named("BillingDay", func(o *options) { o.billingDay = day })
}

// WithBillingDay returns the same policy with months that start on the given day, which means the same as the result
// of [BillingDay]. It is cheap enough to call for each request:
//
//	verdict, err := api.WithBillingDay(customer.BillingDay).Allow(ctx, customer.ID)
func (p *Policy) WithBillingDay(day int) *Policy {
	own := p.derive()
	own.limit.BillingDay = int64(day)
	own.ownBillingDay = true
	return own
}

// billingDayOf returns the day that the option BillingDay has for r, or 0. The option may be a default of the Limiter,
// which applies only to monthly limits.
func (o *options) billingDayOf(r *http.Request, l *limit.CallerLimit) int64 {
	if o.billingDay == nil || l.Calendar != limit.CalendarMonth {
		return 0
	}
	return int64(o.billingDay(r))
}
