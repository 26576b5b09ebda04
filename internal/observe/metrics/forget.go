package metrics

import "github.com/ringlimit/ringlimit/internal/algorithm"

// ForgetRules is like RulesChanged for some rules only. The checks of all other rules keep their
// fast path.
func (c *checks) ForgetRules(rules []*algorithm.Rule) {
	counts := c.rules.Load()
	for _, r := range rules {
		counts.all.Delete(r)
		counts.near[uint64(r.ID())%uint64(len(counts.near))].Store(nil)
	}
}
