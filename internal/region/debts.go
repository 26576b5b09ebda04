package region

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

// shareOf implements owner.Debts.Share. It runs under a partition's lock, so it does not renew the parts.
func (r *Regions) shareOf(now int64, counter []byte, counted *algorithm.Rule) (share *algorithm.Rule, grace int64) {
	p := r.parts.Load()
	if p.history == nil {
		return nil, 0
	}
	whole := p.set.GlobalRules(*r.idsByHash.Load()).Of(counter)
	if whole == nil && counted.Scope == limit.ScopeGlobal {
		whole = p.set.GlobalRules(*r.idsByHash.Load()).After(p.earlier, counter, counted.WholeID())
	}
	if whole == nil {
		return nil, 0
	}
	return p.withGrace(now, whole)
}

// keptSets is how many replaced Sets a node remembers.
const keptSets = 8

// earlierFor returns the tables to remember once next replaces p.set, newest first. A counter that several tiers
// share has only the ID of its latest rule, and these Sets tell which tier had that rule.
func (p *parts) earlierFor(next *rules.Set) []*match.Table {
	if p == nil || p.history == nil || !next.HasGlobalRules() || !next.SharesCounters() {
		return nil
	}
	if !p.set.HasGlobalRules() || p.set.GlobalDigest() == next.GlobalDigest() {
		return p.earlier
	}
	kept := p.earlier[:min(len(p.earlier), keptSets-1)]
	return append([]*match.Table{p.set.AsEarlier()}, kept...)
}

// withGrace returns the region's part of a rule, and by how much the region may exceed it without a debt.
func (p *parts) withGrace(now int64, whole *algorithm.Rule) (share *algorithm.Rule, grace int64) {
	share = p.of(now, whole)
	return share, max(0, p.history.oldestPart(now, whole).Capacity-share.Capacity())
}

// auditRest is how many times as long as an audit took the next audit waits, so that frequent changes of the rules
// cannot keep a core busy.
const auditRest = 10

// audit has the table look for counters that exceed their parts, until ctx ends. The table looks at all counters
// when the rules change. It looks once more when all nodes have the new rules, because a node with the old rules
// may have charged more in between.
func (r *Regions) audit(ctx context.Context) {
	var audited *parts
	var auditedNaming string
	spreading := false
	for ctx.Err() == nil {
		p := r.current()
		naming := r.cfg.Naming() // a node may learn the key of the hashes after its start
		changed := p != audited || naming != auditedNaming
		spread := spreading && r.cfg.Spread()
		began := r.cfg.Now()
		if p.set.HasGlobalRules() {
			if changed {
				r.idsByHash.Store(new(p.set.IDsByHash()))
			}
			if changed || spread {
				r.cfg.Table.AuditAgain()
			}
			r.cfg.Table.Audit(began)
		}
		spreading = changed || spreading && !spread
		audited = p
		auditedNaming = naming
		_ = timing.Sleep(ctx, helloEvery/2+auditRest*time.Duration(r.cfg.Now()-began))
	}
}
