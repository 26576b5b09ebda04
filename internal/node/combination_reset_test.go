package node

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/limit"
)

func (a nodeAPI) reset(m *fleetMember) (limit.ResetResult, error) {
	if a.pair.countsAccounts() {
		if result, err := m.Reset(a.ctx, a.wholeAccount(a.request(0)), ""); err != nil || !a.pair.several {
			return result, err
		}
	}
	if !a.pair.countsEveryone() {
		return m.Reset(a.ctx, a.request(0), "")
	}
	var all limit.ResetResult
	for _, rule := range costRules[:len(a.pair.algorithms)] { // a counter for everyone is reset only by name
		result, err := m.Reset(a.ctx, a.request(0), rule)
		if err != nil {
			return result, err
		}
		all.Rules = append(all.Rules, result.Rules...)
		all.UnreachedNodes = append(all.UnreachedNodes, result.UnreachedNodes...)
		all.UnreachedRegions = append(all.UnreachedRegions, result.UnreachedRegions...)
	}
	return all, nil
}

func (a envoyAPI) reset(m *fleetMember) (limit.ResetResult, error) {
	var descriptors []string
	for _, r := range a.pair.rules(fullQuota) {
		descriptors = append(descriptors, r.name+"="+a.key)
	}
	return m.ResetWith(a.ctx, backend.ResetRequest{Domain: a.pair.tier, Descriptors: descriptors})
}

// reset resets the customer before the event, which must not bring the earlier charges back.
func (c *testCustomer) reset() {
	m := c.pick(c.hosts)
	if m == nil || c.fleet.begun.Load() {
		return
	}
	result, err := c.api.reset(m)
	if err != nil || result.UnreachedNodes != nil || result.UnreachedRegions != nil {
		c.errorf("reset: %+v, %v", result, err)
	}
	c.pair.note("a reset")
	for _, e := range c.entries {
		if e.running && c.pair.holdsCosts() { // a hold stays, but a call with only a slot has been charged
			continue
		}
		e.counts.least = 0
		e.counts.most = max(0, e.counts.most)
		mayBorrow := c.pair.global && c.demand == greedyDemand // the others have not used half of their share
		if !mayBorrow && !e.from(limit.SourceLease) {          // such units may be reported after the reset
			e.counts.most = 0
		}
	}
	c.refundable = nil
	c.add(&ledgerEntry{began: time.Now(), what: fmt.Sprintf("%s reset %v", m.Name(), result.Rules)})
}
