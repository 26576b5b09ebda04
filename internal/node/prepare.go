package node

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// learnAhead is how many rules of one change the table learns before a check needs them. A table
	// forgets rules that no counter uses when it has many more.
	learnAhead = 10_000
	// maxForgotten is the number of replaced rules after which the metrics drop their whole cache of
	// rules. That bounds a leak: a check that runs during a change may cache a replaced rule again.
	maxForgotten = 50_000
)

// preparer tells the parts of a node about changed rules. It looks only at what has changed, so its
// cost does not depend on the number of clients.
type preparer struct {
	node      *Node
	set       *rules.Set        // the rules that were prepared last
	sample    []*algorithm.Rule // of set, as the metrics know it
	forgotten int               // rules, since the metrics last dropped all
}

// prepare adds new rules to the table, so that other nodes need not send them with a check, and
// starts their metrics.
func (p *preparer) prepare(set *rules.Set) {
	var old, added, addedByClients []*algorithm.Rule
	for name := range set.ChangedSince(p.set) {
		old = slices.AppendSeq(old, p.set.RulesOf(name))
		if name.Kind == rules.ClientEntity {
			addedByClients = slices.AppendSeq(addedByClients, set.RulesOf(name))
		} else {
			added = slices.AppendSeq(added, set.RulesOf(name))
		}
	}
	old = slices.AppendSeq(old, p.set.AddressLimits())
	added = append(added, addedByClients...)
	p.node.hashRuleLabels(set)
	p.node.regions.RulesChanged()
	p.learn(set, added[:min(len(added), learnAhead)])
	p.forget(old)
	p.startMetrics(set)
	p.set = set
}

func (p *preparer) learn(set *rules.Set, added []*algorithm.Rule) {
	var learnt []*algorithm.Rule
	for _, rule := range slices.AppendSeq(added, set.AddressLimits()) {
		if rule.Scope == limit.ScopeGlobal {
			rule = p.node.regions.Part(rule)
		}
		learnt = append(learnt, rule)
	}
	for _, name := range set.Domains() {
		learnt = append(learnt, set.Domain(name).AuxiliaryRules()...)
	}
	p.node.table.Learn(learnt...)
}

// forget lets the metrics release replaced rules. Domains, regions, overrides and raises derive rules that the
// Set does not list, so with those the metrics drop all.
func (p *preparer) forget(old []*algorithm.Rule) {
	p.forgotten += len(old)
	if p.forgotten < maxForgotten && !p.set.HasGlobalRules() && !p.set.HasOverrides() && !p.set.Raises().Any() && len(p.set.Domains()) == 0 {
		p.node.metrics.ForgetRules(old)
		return
	}
	p.forgotten = 0
	p.node.metrics.RulesChanged()
}

func (p *preparer) startMetrics(set *rules.Set) {
	sample, denying := sampleOf(set)
	sample = slices.AppendSeq(sample, set.AddressLimits())
	if !slices.Equal(sample, p.sample) {
		p.sample = sample
		p.node.metrics.RulesKnown(sample, denying)
	}
}

// sampleOf returns up to learnAhead rules that stand for all, and those of them with on_missing: deny.
func sampleOf(set *rules.Set) (sample, denying []*algorithm.Rule) {
	for rule, denyMissing := range set.SampleRules() {
		if len(sample) == learnAhead {
			break
		}
		sample = append(sample, rule)
		if denyMissing {
			denying = append(denying, rule)
		}
	}
	return sample, denying
}
