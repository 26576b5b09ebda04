package usage

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// A row is one limit of a customer, with the figures that the owners report.
type row struct {
	limit.LimitUsage
	winner     match.Winner // under the client's first name
	retryAt    time.Time    // when a used-up limit allows a request again; zero if that is unknown
	unanswered bool         // an owner did not answer, so the figures mean nothing
	// overUnknown means that the counter is full, and that its owner did not say how far it is above the limit.
	overUnknown bool

	inactive    bool // the plan that the rules give the customer does not have this limit
	planUnknown bool // the counter has different limits in several tiers, and the rules do not say which applies

	client    string         // the client that a store has named; only a reset sets it
	namedTier string         // the tier that the customer's requests name, if that is known
	envoy     *envoyLimit    // nil unless the counter is that of a descriptor
	request   *limit.Request // under whose key the counter was found; only readClient sets it
}

func newRow(w match.Winner, v *limit.Verdict, now time.Time) row {
	capacity := algorithm.RuleOf(v.Rule).Capacity() // of this region's share, if the limit is global
	r := row{winner: w, unanswered: !isFromOwner(v), LimitUsage: limit.LimitUsage{
		Rule:      w.Rule.Name,
		Limit:     w.Rule.Capacity(),
		Used:      max(0, capacity-v.Remaining), // with borrowed units, more than the share may remain
		Remaining: v.Remaining,
		ResetAt:   reportedTime(time.Unix(0, algorithm.ResetAt(v, now.UnixNano()))),
		Shared:    w.Sharing() != match.NotShared,
	}}
	r.InUse = min(v.InUse, r.Used)
	if end, ok := w.Rule.WindowEnd(now); ok && v.ResetAfter == 0 {
		r.ResetAt = reportedTime(end)
	}
	if algorithm.RuleOf(v.Rule).IsPart() {
		r.Regional = true
		r.RegionShare = capacity
	}
	if v.RetryAfter > 0 {
		r.retryAt = reportedTime(now.Add(v.RetryAfter))
	}
	if r.hasApplicationLimit() {
		r.applyLimit(w.Rule.Nominal.Limit)
	}
	if r.isBlockTimer() {
		r.showTimerAsBlock()
	}
	if units := unitsPerRequest(&w); units > 1 {
		r.showWholeRequests(units)
	}
	return r
}

// applyLimit compares the count of a fixed window with a limit, as the application does.
func (r *row) applyLimit(allowed int64) {
	r.Limit = allowed
	r.Used = min(r.Used, allowed)
	r.Remaining = allowed - r.Used
	if r.Remaining == 0 {
		r.retryAt = r.ResetAt
	}
}

// isFromOwner reports whether v is current. A verdict from a lease may be a tick old.
func isFromOwner(v *limit.Verdict) bool {
	return v.Source == limit.SourceOwner || v.Source == limit.SourceForwarded
}

func reportedTime(t time.Time) time.Time { return t.Round(time.Millisecond).UTC() }

// total returns all that is used, even above the limit.
func (r *row) total() int64 { return r.Used + r.Over }

// isIncomplete reports whether an owner's answer is missing from the figures.
func (r *row) isIncomplete() bool { return r.unanswered || r.overUnknown }

// isUsed reports whether the counter is known to have charges, holds or a block.
func (r *row) isUsed() bool { return !r.unanswered && (r.total() > 0 || !r.BlockedUntil.IsZero()) }

// isOwnUsage is isUsed without the counters that the key shares with its account or with all clients.
func (r *row) isOwnUsage() bool { return r.isUsed() && !r.Shared && !r.winner.OfAccount() }

// denies reports whether the limit is known to deny the requests that it applies to.
func (r *row) denies() bool { return !r.unanswered && r.Remaining == 0 && !r.winner.Rule.Shadow }

// isInCode reports whether callers send the limit with their requests.
func (r *row) isInCode() bool { return r.winner.Rule.Tier == limit.CallerTier }

// isOnlyCounted reports whether the cluster only counts, and the application compares the count with its own limit.
func (r *row) isOnlyCounted() bool { return r.isInCode() && r.winner.Rule.Limit == limit.MaxLimit }

// hasApplicationLimit reports whether such an application has told the cluster its limit.
func (r *row) hasApplicationLimit() bool { return r.isOnlyCounted() && r.winner.Rule.Nominal.Valid }

// shownRule returns the rule that limits the customer.
func (r *row) shownRule() *algorithm.Rule {
	if r.hasApplicationLimit() {
		return nominalRule(r.winner.Rule)
	}
	if unitsPerRequest(&r.winner) > 1 {
		shown := *r.winner.Rule
		shown.Limit = r.Limit
		return &shown
	}
	return r.winner.Rule
}

// name returns the name of the limit for an operator.
func (r *row) name() string {
	if r.envoy != nil {
		return r.envoy.domain + "/" + r.winner.Rule.Name
	}
	return r.winner.Rule.Name
}

// others returns what the counter counts by, beside its client and its account.
func (r *row) others() map[string]string {
	if r.envoy != nil {
		return map[string]string{byDescriptor: r.envoy.text}
	}
	return r.winner.Counter.Values().Others
}

// origin returns one of the origins in package status.
func (r *row) origin() string {
	switch {
	case r.envoy != nil:
		return status.OriginEnvoy
	case r.isInCode():
		return status.OriginCode
	}
	return status.OriginRules
}

// state returns one of the states in package status.
func (r *row) state() string {
	if r.inactive && !r.unanswered {
		return status.LimitInactive
	}
	return r.counterState()
}

// counterState is the state for a request that the limit applies to.
func (r *row) counterState() string {
	switch {
	case r.unanswered:
		return status.LimitUnavailable
	case !r.BlockedUntil.IsZero():
		return status.LimitBlocked
	case r.Remaining > 0:
		return status.LimitOpen
	case r.InUse > 0 && r.retryAt.IsZero():
		return status.LimitInUse
	}
	return status.LimitUsedUp
}

// deniedUntil returns when a denial ends, or the zero Time if that is unknown.
func (r *row) deniedUntil() time.Time {
	if r.BlockedUntil.After(r.retryAt) {
		return r.BlockedUntil
	}
	return r.retryAt
}

// addBlock adds the verdict of the counter that records the rule's block. A cached denial is as good as
// the owner's answer, because it has the end of the block, and a reset clears it.
func (r *row) addBlock(v *limit.Verdict, now time.Time) {
	if !isFromOwner(v) && v.Source != limit.SourceDenyCache {
		r.unanswered = true
	}
	if v.RetryAfter > 0 {
		r.blockUntil(reportedTime(now.Add(v.RetryAfter)))
	}
}

func (r *row) blockUntil(end time.Time) {
	if end.After(r.BlockedUntil) {
		r.BlockedUntil = end
		r.Remaining = 0
	}
}

func putDryRunsLast(rows []row) {
	sort.SliceStable(rows, func(i, j int) bool { return !rows[i].winner.Rule.Shadow && rows[j].winner.Rule.Shadow })
}

// A limitID is the same for the rows of one limit under all names of a client.
type limitID struct{ rule, variant string }

func (r *row) limitID() limitID {
	rule := r.winner.Rule
	if !r.isInCode() {
		return limitID{rule.FullName(), fmt.Sprintf("%q", r.others())}
	}
	name := r.countedName()
	variant := fmt.Sprint(rule.Algorithm, counter.Period(name, &rule.Spec), rule.Shadow) // two limits in code may have the same name
	if name != rule.Name {                                                               // or the same label
		variant += fmt.Sprint(" ", r.Limit, " ", name)
	}
	return limitID{rule.FullName(), variant}
}

// onePerLimit merges the rows of a client's several names. The result shows the counter with the least left, which
// is the counter that decides. As in a verdict, a per-IP backstop appears only if it denies.
func onePerLimit(all []row) []row {
	rows := make([]row, 0, len(all))
	type limitInTier struct {
		limitID
		tier string
	}
	index := make(map[limitInTier]int, len(all))
	for _, r := range withoutSecondCounts(all) {
		id := limitInTier{r.limitID(), r.Tier}
		if i, found := index[id]; found {
			rows[i].merge(&r)
			continue
		}
		index[id] = len(rows)
		rows = append(rows, r)
	}
	return slices.DeleteFunc(rows, func(r row) bool { return r.winner.Rule.Quiet && (r.unanswered || r.Remaining > 0) })
}

// merge adds the row of the same limit under another name of the client.
func (r *row) merge(other *row) {
	first := *r
	if other.isFullerThan(r) {
		r.LimitUsage = other.LimitUsage
	}
	if other.retryAt.After(r.retryAt) { // a request waits for the counters of all names
		r.retryAt = other.retryAt
	}
	r.blockUntil(first.BlockedUntil)
	r.blockUntil(other.BlockedUntil)
	r.unanswered = first.unanswered || other.unanswered
	r.overUnknown = first.overUnknown || other.overUnknown
	r.planUnknown = first.planUnknown || other.planUnknown
}

func (r *row) isFullerThan(other *row) bool {
	switch {
	case r.Limit != other.Limit && r.Remaining != other.Remaining: // a raise or an entry applies to only one name
		return r.Remaining < other.Remaining
	case r.total() != other.total():
		return r.total() > other.total()
	case r.Regional && r.Remaining != other.Remaining: // they have borrowed different amounts
		return r.Remaining < other.Remaining
	}
	return r.ResetAt.After(other.ResetAt)
}
