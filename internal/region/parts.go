package region

import (
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// parts is what follows from one Set of rules and the record that came with it.
type parts struct {
	set     *rules.Set
	record  []byte
	kept    *History // what the record says; nil: there is none
	history *History // with the Set's list as its latest; nil: the cluster is no region

	earlier []*match.Table // see earlierFor

	rules sync.Map // of *part, by the whole *limit.Rule
}

// part is a rule to decide by, until its part is looked at again.
type part struct {
	rule  *algorithm.Rule
	own   limit.Part
	until int64
}

// newParts takes the cluster for the region that its record names, so that a node with another setting or none
// decides as the others do. The setting renames it only once that name has left the list.
func newParts(now int64, region string, set *rules.Set, record []byte) *parts {
	p := &parts{set: set, record: record}
	p.kept, _ = parseHistory(record) // one that cannot be read is replaced
	switch weights := schema.Weights(set.Regions()); {
	case len(weights) == 0:
		p.history = p.kept
	case region != "" && (p.kept == nil || p.kept.Region != region && !p.lists(p.kept.Region) && p.lists(region)):
		p.kept, p.history = nil, begin(region, weights)
	case p.kept != nil:
		p.history = p.kept.with(now, weights)
	}
	return p
}

// lists reports whether the region is on the list, and not gone.
func (p *parts) lists(region string) bool {
	return slices.ContainsFunc(p.set.Regions(), func(r rules.Region) bool { return r.Name == region && !r.Gone })
}

func (p *parts) gone(region string) bool {
	return slices.ContainsFunc(p.set.Regions(), func(r rules.Region) bool { return r.Name == region && r.Gone })
}

// of returns the region's part of a global rule. A part grows with time, which is noticed within a second, and
// shrinks with other parts or with the next fixed window.
func (p *parts) of(now int64, whole *algorithm.Rule) *algorithm.Rule {
	if p.history == nil {
		return whole
	}
	cached, _ := p.rules.Load(whole)
	was, _ := cached.(*part)
	if was != nil && now < was.until {
		return was.rule
	}
	is := &part{own: p.history.Part(now, whole), until: now + int64(time.Second)}
	if left, fixed := whole.WindowLeft(now); fixed {
		is.until = min(is.until, now+int64(left))
	}
	if was != nil && was.own == is.own {
		is.rule = was.rule
	} else {
		is.rule = whole.WithPart(is.own)
	}
	p.rules.Store(whole, is)
	return is.rule
}

// current returns the parts of the rules in force.
func (r *Regions) current() *parts {
	if p := r.parts.Load(); p.set == r.cfg.Rules.Set() || !r.renewing.TryLock() {
		return p // only one caller computes the new parts
	}
	defer r.renewing.Unlock()
	return r.renew()
}

// renew needs r.renewing, unless nobody else has r yet.
func (r *Regions) renew() *parts {
	set := r.cfg.Rules.Set() // before the record: if both change in between, this is called again
	p := newParts(r.cfg.Now(), r.cfg.Name, set, r.cfg.Rules.RegionHistory())
	p.earlier = r.parts.Load().earlierFor(set)
	r.parts.Store(p)
	return p
}

// Part returns the rule by which this region decides for a global one. Its Whole is that.
func (r *Regions) Part(whole *algorithm.Rule) *algorithm.Rule {
	return r.current().of(r.cfg.Now(), whole)
}

// PartFor is Part for the global rule in force that has this counter and this ID, or nil. Other regions name
// rules, and bring none: what they say cannot make this region's part larger, or touch another limit.
func (r *Regions) PartFor(counter []byte, whole algorithm.RuleID) *algorithm.Rule {
	p := r.current()
	rule := p.set.GlobalRules(*r.idsByHash.Load()).WithID(counter, whole)
	if rule == nil || p.history == nil {
		return nil
	}
	return p.of(r.cfg.Now(), rule)
}
