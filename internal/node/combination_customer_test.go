package node

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// A demand says how much a customer asks for.
type demand struct {
	name         string
	cost         amount // of a call
	callsPerTurn int
	calls        int // in all
}

var (
	// A modest customer stays below its limit, so that its counter shows every unit that is charged.
	modestDemand = demand{name: "modest", cost: amount{1500, 3500}, callsPerTurn: 1, calls: 16}
	// A greedy customer reaches its limit at about the time of the event.
	greedyDemand = demand{name: "greedy", cost: amount{callEstimate / 2, callEstimate}, callsPerTurn: 2, calls: 30}
	// An idle customer uses more than its region's share of a lowered limit, and falls silent before the event.
	idleDemand = demand{name: "idle", cost: amount{fullQuota / 9, fullQuota / 8}, callsPerTurn: 1, calls: 1}
	// A late customer begins after the audit, if the others have left a feature unused.
	lateDemand = demand{name: "late"}
)

// hasBothDemands reports whether a pair has a modest and a greedy customer. To save time, the simpler pairs have one.
func (p *featurePair) hasBothDemands() bool { return p.reserves() || p.global }

func (p *featurePair) chooseDemands() []demand {
	both := []demand{modestDemand, greedyDemand}
	if p.global {
		return append(both, idleDemand)
	}
	if p.hasBothDemands() {
		return both
	}
	return []demand{both[p.random.IntN(2)]}
}

// A testCustomer sends the requests of one key, one at a time, and judges each answer by its ledger.
type testCustomer struct {
	ledger
	demand demand
	api    customerAPI
	logins nodeAPI // see attempt
	random *rand.Rand
	hosts  []int // that it asks

	refundable []*ledgerEntry
	lastHadID  bool
	complained bool
}

func newCustomer(f *fleet, p *featurePair, d demand) *testCustomer {
	c := &testCustomer{
		ledger: ledger{fleet: f, pair: p},
		demand: d,
		random: rand.New(rand.NewPCG(p.random.Uint64(), 0)),
		hosts:  nearOwners,
	}
	c.api = c.apiFor(d.name)
	c.logins = newNodeAPI(f.t.Context(), p, "blocked-"+d.name)
	switch {
	case p.forwarder:
		c.hosts = []int{forwarderHost}
	case p.global && !p.leases && c.random.IntN(3) == 0: // the event then hits the lender
		c.hosts = []int{farHost}
	}
	return c
}

func (c *testCustomer) apiFor(key string) customerAPI {
	if c.pair.envoy {
		return envoyAPI{c.fleet.t.Context(), c.pair, key}
	}
	return newNodeAPI(c.fleet.t.Context(), c.pair, key)
}

// errorf reports the customer's first failure. Later failures usually follow from it.
func (c *testCustomer) errorf(format string, args ...any) {
	if c.complained {
		return
	}
	c.complained = true
	c.fleet.t.Errorf("%s, %s customer, at %v: %s\n%v",
		c.pair.name, c.demand.name, time.Since(c.fleet.start), fmt.Sprintf(format, args...), &c.ledger)
}

// pick returns any node on the hosts that takes requests, or nil.
func (c *testCustomer) pick(hosts []int) *fleetMember {
	all := c.fleet.answering(hosts...)
	if len(all) == 0 {
		return nil
	}
	return all[c.random.IntN(len(all))]
}

// run sends traffic until the event is over and all calls have ended. In each turn it begins calls before it ends
// others, so that a settle has a beat to arrive.
func (c *testCustomer) run() {
	calls := 0
	for turn := 0; !c.fleet.closing.Load(); turn++ {
		if c.pair.leases && c.demand != idleDemand && (turn == 0 || c.random.IntN(3) == 0) {
			c.rush()
		}
		if c.pair.lists {
			c.askListed()
		}
		c.refundEndedCalls()
		if c.pair.resets && turn == 1 {
			c.reset()
		}
		for range c.demand.callsPerTurn {
			if calls < c.demand.calls {
				calls++
				c.call(c.demand.cost.least + c.random.Int64N(c.demand.cost.most-c.demand.cost.least))
			}
		}
		c.endCalls(time.Now())
		c.fleet.sleepBeats(1 + c.random.IntN(2+turn/3))
	}
	for try := 0; slices.ContainsFunc(c.entries, func(e *ledgerEntry) bool { return e.running }); try++ {
		if try == 20 {
			c.errorf("a hold cannot be settled")
			return
		}
		c.endCalls(time.Now().Add(time.Hour))
		c.fleet.sleepBeats(1)
	}
	c.settleUnsureHolds()
}

// rush sends small checks so fast that a node asks for a lease. It uses a node that does not own the first counter.
func (c *testCustomer) rush() {
	const checks = 12
	m := c.pick(c.hosts)
	for sent, tries := 0, 0; sent < checks && m.answers() && tries < 20; {
		e := c.ask(m, 10, 10, false)
		if !e.allowed {
			return
		}
		if e.limits["first"].Source == limit.SourceOwner {
			m = c.pick(c.hosts)
			tries++
			continue
		}
		sent++
		time.Sleep(3 * time.Millisecond)
	}
}

// call begins a call that will turn out to have that cost.
func (c *testCustomer) call(cost int64) {
	m := c.pick(c.hosts)
	if m == nil {
		return
	}
	units := cost
	if c.pair.holdsCosts() {
		units = callEstimate
	}
	e := c.ask(m, units, cost, c.pair.reserves())
	e.endsAt = time.Now().Add(time.Duration(1+c.random.IntN(5)) * beat)
	if e.allowed && c.pair.refunds && (len(c.refundable) == 0 || c.random.IntN(2) == 0) {
		c.refundable = append(c.refundable, e)
	}
}

// ask requests units for a call with the given true cost, judges the answer, and enters it in the ledger.
func (c *testCustomer) ask(m *fleetMember, units, cost int64, reserves bool) *ledgerEntry {
	e := &ledgerEntry{began: time.Now(), holder: m}
	fits := c.surelyFits(units)
	quota := c.fleet.largestQuota.Load()
	holdsCost := reserves && c.pair.holdsCosts()

	var err error
	if reserves {
		e.decision, err = c.api.reserve(m, units, c.wantsID())
	} else {
		e.decision, err = c.api.check(m, units)
	}
	e.what = fmt.Sprintf("%s asked for %d, cost %d: allowed %t by %v, error %v", m.Name(), units, cost, e.allowed, e.limits["first"].Source, err)
	e.late = c.fromLastWindow(e) || e.from(limit.SourceLease) || c.mayReportLate()
	e.mayLose = c.split()
	defer c.add(e)

	switch {
	case err != nil || e.from(limit.SourceFallback) || !m.answers():
		c.enterUnanswered(e, units, holdsCost, err)
	case e.allowed:
		c.judgeAdmission(e, units, holdsCost, max(quota, c.fleet.largestQuota.Load()))
		c.enterAdmission(e, cost, holdsCost)
	default:
		c.judgeDenial(e, fits)
		time.Sleep(time.Microsecond) // until the other limits have their units back
		if e.enforced() > 1 && !holdsCost && (c.refundMayBeUndone() || c.failing()) {
			e.counts.most = units // another limit was charged and refunded, and the refund may be lost or undone
			e.late = e.late || c.failing()
		}
	}
	return e
}

// wantsID reports whether the next hold is settled by its id. If the pair has both kinds of holds, or only slots,
// the customer alternates.
func (c *testCustomer) wantsID() bool {
	if c.pair.idHolds == c.pair.goHolds {
		c.lastHadID = !c.lastHadID
		return c.lastHadID
	}
	return c.pair.idHolds
}

// enterUnanswered enters a request whose answer was lost. An owner may have counted it.
func (c *testCustomer) enterUnanswered(e *ledgerEntry, units int64, holdsCost bool, err error) {
	if !c.failing() && !e.holder.left.Load() && !c.fleet.restarting() {
		c.errorf("no owner decided, although no node has failed: %v, %+v", err, e.limits)
	}
	if !holdsCost || e.allowed {
		e.counts.most = units
	}
	e.allowed = false
	e.late = true
	e.hold.Settle(0)
	e.unsure = e.id != "" || e.hold != nil // a node that has stopped answering may never deliver the settle
}

// surelyFits reports whether a perfect counter has room for a request.
func (c *testCustomer) surelyFits(units int64) bool {
	for i := range c.pair.algorithms {
		quota := quotaOf(i, c.fleet.smallestQuota.Load())
		if c.pair.global {
			quota /= 2 // the rest takes time to borrow, so the audit checks it
		}
		if c.used(i).most+units > quota {
			return false
		}
	}
	return !c.pair.concurrency || c.slots().most < pairSlots
}

func (c *testCustomer) judgeDenial(e *ledgerEntry, fits bool) {
	if fits && !c.failing() && !e.from(limit.SourceDenyCache) && !c.fleet.restarting() {
		c.errorf("denied below the limit: %s, %+v", e.what, e.limits)
	}
}

func (c *testCustomer) judgeAdmission(e *ledgerEntry, units int64, holdsCost bool, quota int64) {
	sides := int64(1)
	if c.split() {
		sides = 2
	}
	if holdsCost && !c.othersHold() {
		units = 1 // a call that runs alone may hold whatever remains
	}
	for i, algorithm := range c.pair.algorithms {
		c.pair.note("a charge of " + algorithm)
		used := c.used(i).least
		if c.split() {
			used = c.served(i)
		}
		if used+units > sides*quotaOf(i, quota) {
			c.errorf("admitted beyond the limit: %s, with %d used of %q: %+v", e.what, used, costRules[i], e.limits)
		}
	}
	if slots, found := e.limits["slots"]; found && slots.Held > 0 {
		c.pair.note("a held slot")
		if c.slots().least >= pairSlots {
			c.errorf("admitted without a free slot: %s", e.what)
		}
	}
}

// served returns the units that both sides of a partition have surely charged to the rule costRules[i].
func (c *testCustomer) served(i int) int64 {
	sum := -c.mayForget(i)
	for _, e := range c.entries {
		if !e.running && (!c.pair.windowEnds(i) || !c.fromLastWindow(e) && !e.early || e.counts.least < 0) {
			sum += e.counts.least
		}
	}
	return sum
}

func (c *testCustomer) enterAdmission(e *ledgerEntry, cost int64, holdsCost bool) {
	e.cost = cost
	e.counts = exactly(cost)
	e.running = e.hold != nil || e.id != ""
	if holdsCost {
		first := e.limits["first"].Held
		e.counts = exactly(first)
		if second, found := e.limits["second"]; found {
			e.counts = amount{min(first, second.Held), max(first, second.Held)}
		}
		e.held = e.counts.least
		e.counts.most = max(e.counts.most, cost)
		c.pair.note("held units")
	}
	if _, found := e.limits["second"]; found {
		c.pair.note("a charge of two limits")
	}
	if trial, found := e.limits[shadowRule]; found && !trial.Allowed {
		c.pair.note("a denial by the shadow limit")
	}
	if rule := algorithm.RuleOf(e.limits["first"].Rule); rule != nil && rule.Tier == limit.CallerTier {
		c.pair.note("a caller's limit")
	}
	if e.from(limit.SourceLease) {
		c.pair.note("a lease")
	}
	if e.holder.cfg.Forwarder {
		c.pair.note("an answer of the forwarder")
	}
}

// endCalls settles the calls that are over by that time.
func (c *testCustomer) endCalls(now time.Time) {
	for _, e := range c.entries {
		if e.running && !e.endsAt.After(now) {
			c.end(e)
		}
	}
}

// end settles a call. If that fails, the call keeps running, and the next turn tries again.
func (c *testCustomer) end(e *ledgerEntry) {
	if e.id == "" {
		if !e.holder.frozen.Load() || c.fleet.closing.Load() {
			e.hold.Settle(e.cost)
			c.enterSettled(e, e.holder, false)
		}
		return
	}
	m := c.pick(c.settlingHosts())
	if m == nil {
		return
	}
	confirmed, err := c.api.settle(m, e.id, e.cost)
	e.what += fmt.Sprintf("; %s at %v: %v", m.Name(), time.Since(c.fleet.start), err)
	switch {
	case !m.answers() || err != nil && !errors.Is(err, requests.ErrNoHold):
		e.settling = true
		return
	case err == nil:
		c.pair.note("a settle by id")
	case !c.mayBeLost(e) && !c.mayHaveEnded(e):
		c.errorf("the hold is unknown: %s", e.what)
	}
	c.enterSettled(e, m, confirmed)
}

// settlingHosts returns the hosts of the customer's region. A hold's id works at any of them.
func (c *testCustomer) settlingHosts() []int {
	if c.hosts[0] == farHost {
		return c.hosts
	}
	return nearHosts
}

// enterSettled replaces the units that a call held with its true cost.
func (c *testCustomer) enterSettled(e *ledgerEntry, at *fleetMember, confirmed bool) {
	e.running = false
	e.unsure = e.id != "" && !confirmed && c.failing()
	e.what += fmt.Sprintf("; ended at %v", time.Since(c.fleet.start))
	if e.held == 0 {
		return
	}
	held := e.counts
	e.counts = exactly(e.cost)
	e.late = e.late || c.fromLastWindow(e) || c.failing() || c.mayReportLate()
	e.early = e.early || c.windowMayEndLate()
	e.mayLose = e.mayLose || c.split()
	if !confirmed {
		// The node may be about to stop or fail, before the settle has arrived.
		stopping := at.life.State().Leaving() || e.holder.life.State().Leaving()
		if c.mayHaveEnded(e) || stopping && c.fleet.restarting() {
			e.counts = amount{min(held.least, e.cost), held.most}
		}
		if c.mayBeLost(e) || c.failing() && c.mayFail(e.holder, at) {
			e.counts.least = 0
		}
	}
	if c.failing() {
		e.counts.most += e.cost // the owner may fail between charging and answering
	}
}

// mayFail reports whether the event hits any of the nodes.
func (c *testCustomer) mayFail(nodes ...*fleetMember) bool {
	return c.fleet.event.stopsAll || slices.Contains(nodes, c.fleet.member(c.fleet.victim))
}

// settleUnsureHolds settles again the holds that no node could reach. They would otherwise last until they expire.
func (c *testCustomer) settleUnsureHolds() {
	for _, e := range c.entries {
		if e.unsure && e.id != "" {
			c.settleAgain(e)
		}
		e.unsure = false
	}
}

// settleAgain repeats a settle for as long as the error says to try again. Just after a partition has healed, two nodes
// may not have reconnected yet.
func (c *testCustomer) settleAgain(e *ledgerEntry) {
	for range 5 {
		m := c.pick(c.settlingHosts())
		c.fleet.awaitContact(m, e.holder)
		_, err := c.api.settle(m, e.id, e.cost)
		e.what += fmt.Sprintf("; again by %s at %v: %v", m.Name(), time.Since(c.fleet.start), err)
		if err == nil || errors.Is(err, requests.ErrNoHold) {
			return
		}
		c.fleet.sleepBeats(1)
	}
}

// refundEndedCalls gives back half the cost of some calls.
func (c *testCustomer) refundEndedCalls() {
	var waiting []*ledgerEntry
	for _, call := range c.refundable {
		m := c.pick(c.hosts)
		switch {
		case call.running || m == nil:
			waiting = append(waiting, call)
		case !c.fromLastWindow(call): // a later refund would return the units a second time
			c.refund(m, call.cost/2)
		}
	}
	c.refundable = waiting
}

func (c *testCustomer) refund(m *fleetMember, units int64) {
	e := c.add(&ledgerEntry{began: time.Now(), counts: exactly(-units)})
	err := c.api.refund(m, units)
	e.what = fmt.Sprintf("%s refunded: %v", m.Name(), err)
	e.late = c.fromLastWindow(e) || c.failing()
	if err == nil {
		c.pair.note("a refund")
	}
	// As with a check, a process that was killed during the call would not have answered.
	unanswered := err != nil && c.fleet.disturbed() || !m.answers()
	// A region does not take back units that it has borrowed.
	if unanswered || c.refundMayBeUndone() || c.pair.global {
		e.counts.most = 0
	}
}
