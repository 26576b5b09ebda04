package usage

import (
	"cmp"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/raises"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// addActions says which resets and raises would have an effect. The rows are those of the lookup's limits.
func (v *View) addActions(found *status.Lookup, set *rules.Set, rows []row) {
	for i := range rows {
		r, l := &rows[i], &found.Limits[i]
		l.Reset = v.resetOf(set, found, r, l)
		l.CanReset = l.Reset != nil
		if r.isInCode() || r.isUsed() || !isNetwork(l.Subject.Name) { // the rules hardly ever get a network as a key
			l.Raise = raiseOf(r)
		}
		l.CanRaise = l.Raise != nil
		if l.CanRaise {
			l.Raise.Entry = v.raiseEntry(found, l.Raise)
		}
		found.CanReset = found.CanReset || l.CanReset && isResetWith(found.Subject, l)
	}
}

// resetOf returns the reset that clears a limit, or nil if there is nothing to clear.
func (v *View) resetOf(set *rules.Set, found *status.Lookup, r *row, l *status.ClientLimit) *status.ResetRequest {
	if r.unanswered || !r.needsReset() || !resettable(r.winner.Rule) {
		return nil
	}
	reset := &status.ResetRequest{Subject: cmp.Or(l.Subject, found.Subject), Rule: l.Name, Tier: r.Tier}
	if l.By != nil {
		reset.By = *l.By
	}
	if r.Tier == "" && !isValue(found.Subject) && !r.isInCode() {
		reset.Tier = r.namedTier
	}
	if v.needsPlainKey(set, reset.Subject) {
		return nil
	}
	return reset
}

// needsPlainKey reports whether a subject is a hash, by which a reset cannot find all of a client's counters.
func (v *View) needsPlainKey(set *rules.Set, subject status.Subject) bool {
	return subject.Kind == status.KeySubject && v.isHash(subject.Name) && set.Names() == rules.BothNames
}

// isResetWith reports whether a reset of all limits of the subject covers a limit.
func isResetWith(subject status.Subject, l *status.ClientLimit) bool {
	return !l.Shared && l.Subject.Kind == subject.Kind
}

// raiseOf returns the customer and the rule that a raise of the row's limit names, or nil if no raise has an effect.
func raiseOf(r *row) *status.RaiseTarget {
	if r.envoy != nil {
		return r.envoy.raise
	}
	if r.inactive || r.isOnlyCounted() || r.isLabeled() || r.winner.Rule.Quiet || r.winner.Rule.Scope == limit.ScopeGlobal {
		return nil
	}
	raise, ok := raises.TargetOf(r.winner.Counter)
	if !ok {
		return nil
	}
	counted := counter.Values{Client: raise.Client, Account: raise.Account, Others: map[string]string{counter.ByIP: raise.IP}}
	return &status.RaiseTarget{Subject: privacy.SubjectOf(counted), Rule: raise.Rule}
}
