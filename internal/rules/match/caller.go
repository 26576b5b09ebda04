package match

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// CallerRule is a compiled [limit.CallerLimit]. It is immutable.
type CallerRule struct {
	tier entity // has this one rule, but not its backstop

	withBackstop atomic.Pointer[origin] // nil until it is needed; see claimedOrigin
}

// CompileCallerLimit validates and compiles a limit in the same way as a rule. The result does not refer to
// the strings of l. The error is a *[limit.InputError] with a field such as "limit.window".
func CompileCallerLimit(l limit.CallerLimit) (*CallerRule, error) {
	body, _ := json.Marshal(fieldsOfCallerLimit(&l)) // cannot fail: it has only numbers and strings
	checked, problems := schema.ReadRule(body, "limit")
	if len(problems) > 0 {
		return nil, &limit.InputError{Field: problems[0].Field, Problem: problems[0].Text}
	}
	if l.NominalLimit != 0 && !hasValidNominal(&l) {
		problem := fmt.Sprintf("must be positive, and needs a fixed_window with the limit %d", int64(limit.MaxLimit))
		return nil, &limit.InputError{Field: "limit.nominal_limit", Problem: problem}
	}
	if err := checkCallerBillingDay(&l); err != nil {
		return nil, err
	}
	tier := &schema.Entity{Name: schema.EntityName{Kind: schema.TierEntity, Name: counter.CallerTier}, Rules: []*schema.Rule{checked}}
	compiled := compileEntity(tier)
	whole := compiled.origin
	for _, backstop := range whole.byAddress {
		markAsCallers(&backstop.rule)
	}
	compiled.origin = &origin{stems: whole.stems}
	c := newCallerRule(compiled, &l)
	c.withBackstop.Store(whole)
	return c, nil
}

// fieldsOfCallerLimit returns the limit as a rule file has it, without the fields that have their default.
func fieldsOfCallerLimit(l *limit.CallerLimit) map[string]any {
	fields := map[string]any{"name": l.Name, "algorithm": requests.EffectiveAlgorithm(l).String(), "limit": l.Limit}
	var windows []string // with both, the rule is refused
	if l.Calendar != limit.NoCalendar {
		windows = append(windows, l.Calendar.String())
	}
	if l.Window != 0 {
		windows = append(windows, schema.DurationText(l.Window))
	}
	putUnlessZero(fields, "window", strings.Join(windows, " "))
	putUnlessZero(fields, "timezone", l.Timezone)
	putUnlessZero(fields, "starts", l.Starts)
	putUnlessZero(fields, "burst", l.Burst)
	putUnlessZero(fields, "estimate", l.Estimate)
	putUnlessZero(fields, "on_failure", l.OnFailure)
	putUnlessZero(fields, "durability", l.Durability)
	putUnlessZero(fields, "shadow", l.Shadow)
	return fields
}

func putUnlessZero[T comparable](fields map[string]any, name string, value T) {
	var zero T
	if value == zero {
		return
	}
	fields[name] = value
	if named, ok := any(value).(fmt.Stringer); ok {
		fields[name] = named.String()
	}
}

func hasValidNominal(l *limit.CallerLimit) bool {
	onlyCounts := requests.EffectiveAlgorithm(l) == limit.FixedWindow && l.Limit == limit.MaxLimit
	return onlyCounts && l.NominalLimit > 0 && l.NominalLimit <= limit.MaxLimit
}

// newCallerRule completes the tier that was compiled from l.
func newCallerRule(tier entity, l *limit.CallerLimit) *CallerRule {
	c := &CallerRule{tier: tier}
	if l.BillingDay > 1 { // not for the backstop, whose counter is shared by keys with different days
		*c.Rule() = *onBillingDay(c.Rule(), uint8(l.BillingDay))
	}
	if l.NominalLimit != 0 {
		*c.Rule() = *c.Rule().CountingToward(l.NominalLimit)
	}
	markAsCallers(c.Rule())
	return c
}

func markAsCallers(r *algorithm.Rule) {
	r.Tier = limit.CallerTier
	if r.Starts == limit.StartsFirstRequest {
		r.Length = r.Window
	}
}

// Rule returns the limit as verdicts have it.
func (c *CallerRule) Rule() *algorithm.Rule { return &c.tier.limits[0] }

// withoutLimit returns the request as the Table of a CallerRule needs it. That Table has only a default tier.
func withoutLimit(req *limit.Request) limit.Request {
	plain := *req
	plain.Limit = nil
	plain.Tier = ""
	return plain
}

// matchCaller is Match for a request that has its own limit. It searches a Table that has only this limit, so
// hashed names, claimed keys and raises work as they do for rules.
func (s *Table) matchCaller(req *limit.Request, m *Matches) error {
	compile := m.CompileLimit
	if compile == nil {
		compile = func(l limit.CallerLimit, _ string) (*CallerRule, error) { return CompileCallerLimit(l) }
	}
	own := req.Limit
	isClaimedKey := req.Claimed && !customer.IsAnonymous(req)
	var client *customerEntry
	if isClaimedKey || s.takesBillingDay(own) { // nothing else depends on the entry
		client = s.dir.resolve(&m.Customer)
	}
	if s.takesBillingDay(own) {
		withDay := *own
		withDay.BillingDay = int64(s.dir.billingDayOfKey(&m.Customer, client))
		own = &withDay
	}
	c, err := compile(*own, req.Key)
	if err != nil {
		return err
	}
	var only Table // a composite literal would be built elsewhere and copied
	only.tiers.defaultTier = c.tier
	only.dir.keys = s.dir.keys
	only.dir.networks.prefix = s.dir.networks.prefix
	only.raises = s.raises
	only.period = s.period
	plain := withoutLimit(req)
	if isClaimedKey && client != nil { // a listed key is not fake
		plain.Claimed = false
	}
	if plain.Claimed {
		only.tiers.defaultTier.origin = c.claimedOrigin()
	}
	if err := only.matchRules(&plain, nil, m); err != nil {
		return err
	}
	if s.raises != nil {
		for i := range m.Winners {
			w := &m.Winners[i]
			w.Rule = s.raisesToApply().ForEveryone(w.Counter, w.Rule)
		}
	}
	if window := req.Limit.Window; window < c.Rule().Length { // CompileLimit has rounded it up
		setLength(m.Winners, window)
	}
	return nil
}

// setLength replaces the winners' rules by copies with the given Length. Winners that share a rule share its copy.
func setLength(winners []Winner, length time.Duration) {
	for i := range winners {
		rounded := winners[i].Rule
		if rounded.Length <= length {
			continue
		}
		exact := rounded.WithLength(length)
		for k := i; k < len(winners); k++ {
			if winners[k].Rule == rounded {
				winners[k].Rule = exact
			}
		}
	}
}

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
func (s *Table) takesBillingDay(l *limit.CallerLimit) bool {
	return l.Calendar == limit.CalendarMonth && l.BillingDay == 0 && s.hasOverrides
}

// billingDayOfKey returns the billing day that the rules have for the key of a resolved customer, or 0.
//
// A limit in code counts by key. So an account's day applies only if the request says that the key is that account.
// An equal name is not enough, because user 42 may have nothing to do with account 42.
func (d *directory) billingDayOfKey(c *customer.Customer, client *customerEntry) uint8 {
	if c.Account == c.Key {
		account := d.accounts.termsOf(c.Key)
		if account != nil && account.billingDay != 0 {
			return account.billingDay
		}
	}
	if client == nil || !client.Rules.hasTerms {
		return 0
	}
	return client.Rules.terms.billingDay
}
