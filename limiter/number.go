package limiter

import (
	"net/http"

	"github.com/ringlimit/ringlimit/limit"
)

// Number takes the limit's number from the request, such as the allowance of the customer's plan. If the function
// returns false, the limit's own number applies. Each client may have a different number, and keeps its usage when the
// number changes. The number 0 denies the request, and a negative number is an error. No number is too large, so
// math.MaxInt64 can stand for "unlimited". Above 1,000,000, the default algorithm takes the place of a [limit.SlidingWindowLog].
// With [AtOnce], a number above 100,000 counts as that number.
//
//	rl.Limit("api", 100, time.Hour, limiter.By(customerID), limiter.Number(func(r *http.Request) (int64, bool) {
//		n, ok := allowances[customerID(r)]
//		return n, ok
//	}))
//
// Without an HTTP request, pass the number to [Policy.WithLimit].
func Number(number func(r *http.Request) (n int64, ok bool)) Option {
	return named("Number", func(o *options) { o.number = number })
}

// setOwnValues gives q a copy of its limit with the number and the billing day for r, if the options provide either.
func (o *options) setOwnValues(r *http.Request, q *limit.Request) {
	var n int64
	var hasNumber bool
	if o.number != nil {
		n, hasNumber = o.number(r)
	}
	day := o.billingDayOf(r, q.Limit)
	if !hasNumber && day == 0 {
		return
	}
	own := *q.Limit
	if hasNumber {
		own.Limit = n
	}
	if day != 0 {
		own.BillingDay = day
	}
	q.Limit = &own
}
