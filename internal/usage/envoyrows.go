package usage

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/base/keyname"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/descriptor"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/owner/search"
)

// The name of a descriptor's counter is a hash, so no search finds it. A lookup computes the names of the descriptors
// that a value completes, and learns the others from recent denials.

// byDescriptor is the label of a descriptor's text in the field By of a limit.
const byDescriptor = "descriptor"

// maxDescriptors is how many descriptors a lookup reads.
const maxDescriptors = 2000

// An envoyLimit describes the counter of a descriptor.
type envoyLimit struct {
	domain  string
	text    string // as the list of denied clients shows it
	isQuota bool   // it denies only together with other quotas
	// isCertain means that the counter is worth showing without usage: it was named, or it has denied a request.
	isCertain bool
	raise     *status.RaiseTarget // nil if no raise would apply
}

// isAlternativeTo reports whether two descriptors differ only in their values, as they do after a change of plan.
func (e *envoyLimit) isAlternativeTo(other *envoyLimit) bool {
	a, _ := descriptor.Parse(e.text) // a text that cannot be parsed has no pairs
	b, _ := descriptor.Parse(other.text)
	sameKeys := slices.EqualFunc(a.Pairs, b.Pairs, func(p, q descriptor.Pair) bool { return p.Key == q.Key })
	return sameKeys && e.domain == other.domain && e.text != other.text
}

// descriptorQuery returns the query for the denials of a value, or of a descriptor's text.
func (v *View) descriptorQuery(name string) *search.Query {
	return &search.Query{Clients: []string{name, v.cfg.Privacy.Show(name)}}
}

// descriptorRows returns the rows of Envoy's counters for a value, or for a descriptor like plan=free,user=ann.
func (v *View) descriptorRows(ctx context.Context, set *rules.Set, name string, f *findings) ([]row, error) {
	v.search(ctx, f, v.descriptorQuery(name))
	var limits []tierLimit
	for _, domain := range set.Domains() {
		for _, pairs := range set.Domain(domain).DescriptorsWith(name) {
			limits = append(limits, v.descriptorLimits(set, domain, pairs, false)...)
		}
		if d, err := descriptor.Parse(name); err == nil && strings.Contains(name, "=") && !v.hasHashes(d.Pairs) {
			limits = append(limits, v.descriptorLimits(set, domain, d.Pairs, true)...)
		}
	}
	for i := range f.denials {
		limits = addDeniedLimit(limits, set, &f.denials[i])
	}
	if len(limits) > maxDescriptors {
		limits = limits[:maxDescriptors]
		f.missed = search.ErrTooMany
	}
	for i := range limits {
		v.applyRaises(set, &limits[i], name)
	}
	rows, err := v.readRows(ctx, limits) // without overdrafts, which include denied requests
	if err != nil {
		return nil, err
	}
	return shownDescriptorRows(rows), nil
}

// hasHashes reports whether a descriptor comes from a list that hides its values.
func (v *View) hasHashes(pairs []descriptor.Pair) bool {
	return slices.ContainsFunc(pairs, func(p descriptor.Pair) bool {
		return keyname.IsHidden(p.Value) || strings.HasPrefix(p.Value, rules.HashedPrefix) && v.cfg.Privacy.Show(p.Value) != p.Value
	})
}

// descriptorLimits returns the limits of a descriptor. A monthly limit has two; see [descriptor.Domain.Counters].
func (v *View) descriptorLimits(set *rules.Set, name string, pairs []descriptor.Pair, isCertain bool) (limits []tierLimit) {
	domain := set.Domain(name)
	statuses, err := domain.Match(&descriptor.Request{Domain: name, Descriptors: []descriptor.Descriptor{{Pairs: pairs}}})
	if err != nil || !statuses[0].Counts() {
		return nil
	}
	s := &statuses[0]
	for i, c := range domain.Counters(name, pairs) {
		envoy := &envoyLimit{
			domain: name, text: Clip(s.Client(pairs, v.cfg.Privacy.ShowDescriptor)),
			isQuota: s.Entry.QuotaMode, isCertain: isCertain && i == 0,
		}
		limits = append(limits, tierLimit{Winner: rules.Winner{Counter: c.Counter, Rule: c.Rule}, envoy: envoy})
	}
	return limits
}

// addDeniedLimit adds the limit behind a denial of Envoy, with the numbers that the domain has now.
func addDeniedLimit(limits []tierLimit, set *rules.Set, d *search.Denial) []tierLimit {
	if d.Rule == nil {
		return limits
	}
	if i := slices.IndexFunc(limits, func(l tierLimit) bool { return bytes.Equal(l.Counter, d.Counter) }); i >= 0 {
		limits[i].envoy.isCertain = true
		return limits
	}
	envoy := &envoyLimit{domain: strings.TrimPrefix(d.Rule.Tier, descriptor.TierPrefix), text: d.Descriptor, isCertain: true}
	domain := set.Domain(envoy.domain)
	if domain == nil {
		return limits
	}
	rule := d.Rule
	if rule.Name != descriptor.OverrideName {
		entry := domain.EntryNamed(rule.Name)
		if entry == nil {
			return limits
		}
		envoy.isQuota = entry.QuotaMode
		rule = entry.RuleLike(rule)
	}
	if rule == nil {
		return limits
	}
	return append(limits, tierLimit{Winner: rules.Winner{Counter: d.Counter, Rule: rule}, envoy: envoy})
}

// shownDescriptorRows drops the rows for which there is no evidence, and the unused counter of a monthly limit.
func shownDescriptorRows(rows []row) (shown []row) {
	for _, r := range rows {
		isTwin := func(other row) bool {
			return other.envoy.domain == r.envoy.domain && other.envoy.text == r.envoy.text && other.isUsed()
		}
		if r.isUsed() || r.unanswered || r.envoy.isCertain && !slices.ContainsFunc(rows, isTwin) {
			shown = append(shown, r)
		}
	}
	return shown
}

// hasSeveralDescriptors reports whether the rows belong to more than one descriptor, and so perhaps to several customers.
func hasSeveralDescriptors(rows []row) bool {
	return slices.ContainsFunc(rows, func(r row) bool { return r.envoy != nil && r.envoy.text != rows[0].envoy.text })
}
