package usage

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/customer/privacy"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage/search"
)

// The name of a descriptor's counter is a hash, so no search finds it. A lookup computes the names of the descriptors
// that a value completes, and learns the others from recent denials.

// byDescriptor is the label of a descriptor's text in the field By of a limit.
const byDescriptor = "descriptor"

// maxDescriptors is how many descriptors a lookup reads.
const maxDescriptors = 2000

// An envoyLimit describes the counter of a descriptor.
type envoyLimit struct {
	domain string
	text   string            // as the list of denied clients shows it
	pairs  []descriptor.Pair // with the hashes of text for the values that the lookup does not know
	envoyMatch
	isQuota bool // it denies only together with other quotas
	// isCertain means that the counter is worth showing without usage: it was named, or it has denied a request.
	isCertain bool
	raise     *status.RaiseTarget // nil if no raise would apply
}

func (e *envoyLimit) hasCredential() bool {
	return slices.ContainsFunc(e.pairs, descriptor.Pair.IsCredential)
}

// isAlternativeTo reports whether two descriptors differ only in their values, as they do after a change of plan.
func (e *envoyLimit) isAlternativeTo(other *envoyLimit) bool {
	a, _ := descriptor.Parse(e.text) // a text that cannot be parsed has no pairs
	b, _ := descriptor.Parse(other.text)
	sameKeys := slices.EqualFunc(a.Pairs, b.Pairs, func(p, q descriptor.Pair) bool { return p.Key == q.Key })
	return sameKeys && e.domain == other.domain && e.text != other.text
}

// descriptorQuery returns the query for the denials of a value, or of a descriptor's text.
func (v *View) descriptorQuery(name *envoyName) *search.Query {
	q := &search.Query{Clients: []string{name.text}}
	for _, value := range name.soughtValues() {
		q.Add(&search.Query{Clients: v.cfg.Privacy.NamesOfValue(value)})
	}
	return q
}

// descriptorRows returns the rows of Envoy's counters for a value, or for a descriptor like plan=free,user=ann.
func (v *View) descriptorRows(ctx context.Context, set *rules.Set, name *envoyName, f *findings) ([]row, error) {
	v.search(ctx, f, v.descriptorQuery(name))
	var limits []tierLimit
	for _, domain := range set.Domains() {
		for _, pairs := range set.Domain(domain).DescriptorsWith(name.valuesFor) {
			limits = append(limits, v.descriptorLimits(set, domain, pairs, false)...)
		}
		if d, err := descriptor.Parse(name.text); err == nil && strings.Contains(name.text, "=") && !v.hasHashes(d.Pairs) {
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
	plain := v.plainValues(name)
	for i := range limits {
		l := limits[i].envoy
		if l.pairs == nil {
			l.pairs = revealedPairs(l.text, plain)
		}
		l.envoyMatch = name.match(set.Domain(l.domain), l.pairs)
		l.isSpelled = l.text == name.text || slices.Equal(l.pairs, revealedPairs(name.text, nil))
		v.applyRaises(set, &limits[i], name.text)
	}
	rows, err := v.readRows(ctx, limits) // without overdrafts, which include denied requests
	if err != nil {
		return nil, err
	}
	for i := range rows {
		rows[i].Shared = rows[i].envoy.isShared
	}
	return shownDescriptorRows(rows), nil
}

// plainValues returns the values that a name reveals, by the texts that lists show for them.
func (v *View) plainValues(name *envoyName) map[string]string {
	plain := map[string]string{}
	for _, value := range name.soughtValues() {
		for _, shown := range v.cfg.Privacy.NamesOfValue(value) {
			plain[shown] = value
		}
	}
	for _, p := range revealedPairs(name.text, nil) {
		plain[v.cfg.Privacy.ShowDescriptor(p)] = p.Value
	}
	return plain
}

// deniedValue returns the value behind a hidden name if a denied descriptor shows that value, or else the name.
func (f *findings) deniedValue(name string) string {
	for _, d := range f.denials {
		for _, p := range revealedPairs(d.Descriptor, nil) {
			if counter.HideKey(p.Value) == name {
				return p.Value
			}
		}
	}
	return name
}

// revealedPairs returns the pairs of a descriptor's text, with plain values in place of the hashes that plain knows.
func revealedPairs(text string, plain map[string]string) []descriptor.Pair {
	d, _ := descriptor.Parse(text) // a text that cannot be parsed has no pairs
	for i, p := range d.Pairs {
		if value, known := plain[p.Value]; known {
			d.Pairs[i].Value = value
		}
	}
	return d.Pairs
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
			domain: name, pairs: pairs, text: privacy.Clip(s.Client(pairs, v.cfg.Privacy.ShowDescriptor)),
			isQuota: s.Entry.QuotaMode, isCertain: isCertain && i == 0,
		}
		limits = append(limits, tierLimit{Winner: match.Winner{Counter: c.Counter, Rule: c.Rule}, envoy: envoy})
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
	return append(limits, tierLimit{Winner: match.Winner{Counter: d.Counter, Rule: rule}, envoy: envoy})
}

// shownDescriptorRows drops repeated rows, the rows for which there is no evidence, and the unused counter of a monthly limit.
func shownDescriptorRows(rows []row) (shown []row) {
	for _, r := range rows {
		isRepeated := slices.ContainsFunc(shown, func(other row) bool { return bytes.Equal(other.winner.Counter, r.winner.Counter) })
		if isRepeated {
			continue
		}
		isTwin := func(other row) bool {
			return other.envoy.domain == r.envoy.domain && other.envoy.text == r.envoy.text && other.isUsed()
		}
		if r.isUsed() || r.unanswered || r.envoy.isCertain && !slices.ContainsFunc(rows, isTwin) {
			shown = append(shown, r)
		}
	}
	return shown
}
