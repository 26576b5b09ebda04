package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// A customerAPI asks a node on behalf of one key.
type customerAPI interface {
	// check charges the cost at once.
	check(m *fleetMember, cost int64) (decision, error)
	// reserve holds a slot, if the pair has slots. It holds the units if the pair holds costs, and otherwise
	// charges them.
	reserve(m *fleetMember, units int64, byID bool) (decision, error)
	// settle ends a hold. It reports whether the node confirmed that the owner has the cost.
	settle(m *fleetMember, id string, cost int64) (confirmed bool, err error)
	refund(m *fleetMember, cost int64) error
	reset(m *fleetMember) (limit.ResetResult, error)
	peek(m *fleetMember) (decision, error)
}

// A decision is a node's answer.
type decision struct {
	allowed bool
	limits  map[string]limit.Verdict // by the names of the rules
	hold    *limit.Hold
	id      string
}

// from reports whether any limit was decided by that source.
func (d *decision) from(source limit.Source) bool {
	for _, v := range d.limits {
		if v.Source == source {
			return true
		}
	}
	return false
}

// enforced returns the number of limits that may deny a request.
func (d *decision) enforced() int {
	if _, found := d.limits[shadowRule]; found {
		return len(d.limits) - 1
	}
	return len(d.limits)
}

// nodeAPI makes the calls that Go programs and the HTTP and gRPC servers make.
type nodeAPI struct {
	ctx      context.Context
	pair     *featurePair
	key      string
	tier     string
	requests *int // so far
	hasEntry bool // under accounts, if the pair counts accounts
}

func newNodeAPI(ctx context.Context, p *featurePair, customer string) nodeAPI {
	return nodeAPI{
		ctx: ctx, pair: p, key: p.tier + "-" + customer, tier: p.tierOf(customer), requests: new(int),
		hasEntry: slices.Contains(p.customerNames(), customer),
	}
}

// request returns the next request. It varies what must not matter to the pair's counters.
func (a nodeAPI) request(cost int64) limit.Request {
	req := limit.Request{
		Limit: a.pair.callerLimit(), Key: a.key, Tier: a.tier, Cost: cost, Secret: a.pair.hashed,
		Attributes: map[string]string{"org": a.key},
	}
	*a.requests++
	if a.pair.hasTwinTiers() && *a.requests%2 == 1 {
		req.Tier += twinSuffix
	}
	if len(a.pair.by) > 0 && *a.requests%3 != 0 {
		req.Key += "-colleague"
	}
	if a.pair.always {
		req.Route = unlimitedRoute
	}
	if a.pair.countsAccounts() {
		a.joinAccount(&req)
	}
	return req
}

// joinAccount makes a request belong to the customer's account, by its key's entry or by an attribute.
func (a nodeAPI) joinAccount(req *limit.Request) {
	req.Attributes[limit.AccountAttribute] = a.key
	if a.hasEntry && req.Key == a.key {
		req.Attributes[limit.AccountAttribute] = "somebody else" // the key's entry must win
	}
	if a.hasEntry && !a.pair.hasTwinTiers() {
		req.Tier = "" // the key must get the account's tier
	}
}

// wholeAccount returns a request like req, for the customer's account without a key.
func (a nodeAPI) wholeAccount(req limit.Request) limit.Request {
	req.Key = ""
	req.Attributes[limit.AccountAttribute] = a.key
	return req
}

// decided returns the decision for a request that charges or holds units, and notes which features the request used.
func (a nodeAPI) decided(req *limit.Request, v limit.Verdict) decision {
	d := decisionOf(v)
	first, found := d.limits[costRules[0]]
	if !found || !d.allowed {
		return d
	}
	note := func(evidence string, happened bool) {
		if happened {
			a.pair.note(evidence)
		}
	}
	note("more than the tier's limit", first.Limit > tierQuota)
	note("a month with a billing day", first.Rule.BillingDay == pairBillingDay)
	note("a charge in the twin tier", first.Rule.Tier == a.tier+twinSuffix)
	note("a charge on the unlimited route", req.Route == unlimitedRoute)
	note("a charge of a colleague", req.Key != a.key)
	return d
}

func decisionOf(v limit.Verdict) decision {
	d := decision{allowed: v.Allowed, limits: map[string]limit.Verdict{}}
	limits := v.Limits()
	if limits == nil && v.Rule != nil {
		limits = []limit.Verdict{v}
	}
	for _, l := range limits {
		if !slices.Contains(unlimitedRules, l.Rule.Name) {
			d.limits[l.Rule.Name] = l
		}
	}
	return d
}

func (a nodeAPI) check(m *fleetMember, cost int64) (decision, error) {
	req := a.request(cost)
	v, err := m.Check(a.ctx, req)
	return a.decided(&req, v), err
}

func (a nodeAPI) reserve(m *fleetMember, units int64, byID bool) (decision, error) {
	req := a.request(units)
	req.AsRuled = true
	if a.pair.holdsCosts() {
		req.Cost = 0
		req.Estimate = units
	}
	hold, v, err := m.Reserve(a.ctx, req)
	d := a.decided(&req, v)
	if byID && hold != nil {
		d.id = m.Keep(hold, 10*time.Minute)
	} else {
		d.hold = hold
	}
	return d, err
}

func (a nodeAPI) settle(m *fleetMember, id string, cost int64) (bool, error) {
	err := m.Settle(a.ctx, id, cost)
	return err == nil, err
}

func (a nodeAPI) refund(m *fleetMember, cost int64) error {
	_, err := m.Refund(a.ctx, a.request(cost))
	return err
}

func (a nodeAPI) peek(m *fleetMember) (decision, error) {
	req := a.request(1)
	req.Peek = true
	if a.pair.hashed && strings.HasPrefix(m.namer.Name(&req), rules.HashedPrefix) {
		a.pair.note("a hashed name")
	}
	v, err := m.Check(a.ctx, req)
	return decisionOf(v), err
}

// envoyAPI makes the calls that Envoy makes, with one descriptor for each rule.
type envoyAPI struct {
	ctx  context.Context
	pair *featurePair
	key  string
}

// ask sends the descriptor for all rules except those that are omitted.
func (a envoyAPI) ask(m *fleetMember, like descriptor.Descriptor, omit ...string) (decision, error) {
	req := &descriptor.Request{Domain: a.pair.tier, Overdraft: descriptor.OverdraftNever}
	for _, r := range a.pair.rules(fullQuota) {
		if !slices.Contains(omit, r.name) {
			like.Pairs = []descriptor.Pair{{Key: r.name, Value: a.key}}
			req.Descriptors = append(req.Descriptors, like)
		}
	}
	resp, err := m.CheckDescriptors(a.ctx, req)
	d := decision{allowed: !resp.Refused, limits: map[string]limit.Verdict{}, id: resp.Hold}
	for i, status := range resp.Statuses {
		d.limits[req.Descriptors[i].Pairs[0].Key] = status.Verdict
		if status.Charged {
			a.pair.note("a descriptor")
		}
	}
	if resp.Hasher != nil {
		a.pair.note("a hashed name")
	}
	return d, err
}

func (a envoyAPI) check(m *fleetMember, cost int64) (decision, error) {
	return a.ask(m, descriptor.Descriptor{Hits: uint64(cost)})
}

func (a envoyAPI) reserve(m *fleetMember, units int64, _ bool) (decision, error) {
	if a.pair.holdsCosts() && units == callEstimate {
		return a.ask(m, descriptor.Descriptor{Hits: 1}) // the rule has the estimate
	}
	return a.ask(m, descriptor.Descriptor{Hits: uint64(units), OwnHits: true})
}

func (a envoyAPI) settle(m *fleetMember, id string, cost int64) (bool, error) {
	d := descriptor.Descriptor{Pairs: []descriptor.Pair{{Key: descriptor.HoldKey, Value: id}}, Hits: uint64(cost), OwnHits: true}
	_, err := m.CheckDescriptors(a.ctx, &descriptor.Request{Domain: a.pair.tier, Descriptors: []descriptor.Descriptor{d}})
	return false, err
}

func (a envoyAPI) refund(m *fleetMember, cost int64) error {
	d, err := a.ask(m, descriptor.Descriptor{Hits: uint64(cost), OwnHits: true, Negative: true}, "slots")
	if err == nil && (d.from(limit.NoSource) || d.from(limit.SourceFallback)) { // Envoy gets no error for a lost refund
		return errors.New("no owner has answered")
	}
	return err
}

func (a envoyAPI) peek(m *fleetMember) (decision, error) {
	return a.ask(m, descriptor.Descriptor{OwnHits: true})
}
