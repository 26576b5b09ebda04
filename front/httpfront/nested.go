package httpfront

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/nested"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// admit is gate.admit for a middleware. It tells outer middlewares whether the request may continue.
func (l *Limiter) admit(w http.ResponseWriter, r *http.Request, path string, a *gate.Admission) error {
	a.Settles = true
	a.Refundable = l.mayHoldCharges()
	err := l.gate.Admit(w, r, path, a)
	nested.WarnIfCounted(r.Context(), &a.Request, l.gate.Logger)
	if a.Named && !l.hasNamedUser.Load() {
		l.hasNamedUser.Store(true)
	}
	if err != nil {
		w.Header().Del(nested.Carrier) // a denial must not be cached
		l.recordDenial(w.Header(), a)
		return err
	}
	nested.ForgetDenial(w.Header())
	return nil
}

// recordDenial leaves a denial in h for outer middlewares. It has to be repeated after the response is written,
// because setting Cache-Control erases the record.
func (l *Limiter) recordDenial(h http.Header, a *gate.Admission) {
	deniedByAddressRule := a.ByAddress && a.Verdict.Rule != nil && a.Verdict.Rule.PerAddress
	nested.RecordDenial(h, nested.Denial{
		Key:        a.Key,
		PerAddress: l.limitsAddresses(a) || deniedByAddressRule,
		Anonymous:  !a.Named && (l.namesUsers() || l.hasNamedUser.Load()),
	})
}

// namesUsers reports whether the configuration leaves the keys to Config.Request. If the Identity has a key
// setting too, Request may set only other fields, and nothing but its results can tell.
func (l *Limiter) namesUsers() bool {
	return l.gate.Request != nil && !l.gate.Identity.KeysGiven
}

// limitsAddresses reports whether the request is counted by its IP address because all requests are, and not
// because its client is anonymous.
func (l *Limiter) limitsAddresses(a *gate.Admission) bool {
	return a.ByAddress && l.gate.Identity.HasOnlyAddressKeys()
}

// refundDenied refunds an allowed request that an inner middleware has denied.
func (l *Limiter) refundDenied(ctx context.Context, a *gate.Admission, inner nested.Denial) {
	if !l.isSameClient(a, inner) {
		return
	}
	elapsed := l.gate.Now().Sub(a.AllowedAt)
	keepsCharge := func(v *limit.Verdict) bool {
		return l.protectsLogin(a, v, inner) || isTooLateToRefund(v, elapsed, a.Waited)
	}
	checked, complete := withoutCharges(a.Verdict, keepsCharge)
	l.refund(requests.WithUndo(ctx, elapsed), a, checked, complete)
}

// isSameClient reports whether an inner middleware has denied the client that this middleware has counted.
func (l *Limiter) isSameClient(a *gate.Admission, inner nested.Denial) bool {
	if inner.Anonymous && !l.namesUsers() {
		return false // the keys may be equal only because a login has failed
	}
	return inner.Key != "" && inner.Key == a.Key
}

// protectsLogin reports whether a limit keeps counting a denied request because it counts by address. If it refunded
// the requests of anonymous clients, an attacker could try any number of passwords.
func (l *Limiter) protectsLogin(a *gate.Admission, v *limit.Verdict, inner nested.Denial) bool {
	perAddress := l.limitsAddresses(a) || v.Rule.PerAddress
	return perAddress && !inner.PerAddress
}

// isTooLateToRefund reports whether a refund would allow an extra request. That is so if the charge has expired,
// or if the request has waited for a turn, which the next request would then share with another one.
func isTooLateToRefund(v *limit.Verdict, elapsed time.Duration, waited bool) bool {
	resetIsKnown := v.ResetAfter > 0 || waited // waiting has counted it down
	expired := resetIsKnown && elapsed >= v.ResetAfter
	return expired || waited && v.Rule.Algorithm == limit.LeakyBucket
}

// withoutCharges returns a verdict whose Charged method omits the limits for which omit returns true. It also
// reports whether all limits remain charged.
func withoutCharges(v limit.Verdict, omit func(*limit.Verdict) bool) (_ limit.Verdict, complete bool) {
	limits := slices.Clone(v.Limits())
	if len(limits) == 0 {
		if v.Rule == nil || omit(&v) {
			return limit.Verdict{Allowed: true}, false
		}
		return v, true
	}
	for i := range limits {
		if omit(&limits[i]) {
			limits[i].Source = limit.NoSource
		}
	}
	v = limit.Combine(limits)
	return v, len(verdicts.Charged(&v)) == len(limits)
}
