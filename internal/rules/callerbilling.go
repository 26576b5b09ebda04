package rules

import (
	"fmt"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/limit"
)

func checkCallerBillingDay(l *limit.CallerLimit) error {
	switch {
	case l.BillingDay < 0 || l.BillingDay > algorithm.MaxBillingDay:
		problem := fmt.Sprintf("is %d; it must be a day of the month, from 1 to %d", l.BillingDay, algorithm.MaxBillingDay)
		return &limit.InputError{Field: "limit.billing_day", Problem: problem}
	case l.BillingDay != 0 && l.Calendar != limit.CalendarMonth:
		return &limit.InputError{Field: "limit.billing_day", Problem: "needs a limit per calendar month"}
	}
	return nil
}

// takesBillingDay reports whether an entry in the rules may choose the billing day of a limit in code.
func (s *Set) takesBillingDay(l *limit.CallerLimit) bool {
	return l.Calendar == limit.CalendarMonth && l.BillingDay == 0 && s.hasOverrides
}

// billingDayOfKey returns the billing day that the rules have for a request's key, or 0.
//
// A limit in code counts by key. So an account's day applies only if the request says that the key is that account.
// An equal name is not enough, because user 42 may have nothing to do with account 42.
func (d *directory) billingDayOfKey(req *limit.Request, names *customer.KeyNames) uint8 {
	names.HasHiddenEntry = false
	client, _ := d.findClient(req, d.keys.Hashed(req, names), names)
	if accountOfEntry(req, client) == req.Key {
		account := d.accounts.termsOf(req.Key)
		if account != nil && account.billingDay != 0 {
			return account.billingDay
		}
	}
	if client == nil || !client.Rules.hasTerms {
		return 0
	}
	return client.Rules.terms.billingDay
}
