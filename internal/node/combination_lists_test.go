package node

import "github.com/ringlimit/ringlimit/limit"

// listRules are the lists in the rule file of the combination test.
const listRules = `
blocked: [{route: closed}]
exempt: [{route: free}]`

// askListed sends a blocked and an exempt request with the customer's key. They are not in its ledger, so the
// audit fails if they are counted.
func (c *testCustomer) askListed() {
	m := c.pick(c.hosts)
	if m == nil {
		return
	}
	req := limit.Request{Key: "anyone"} // the lists do not apply to Envoy's descriptors
	if api, ok := c.api.(nodeAPI); ok {
		req = api.request(callEstimate)
	}
	for route, reason := range map[string]limit.Reason{"closed": limit.Blocked, "free": limit.NoReason} {
		req.Route = route
		h, v, err := m.Reserve(c.fleet.t.Context(), req)
		if err != nil && !m.answers() {
			return // the node was killed or has left since it was picked
		}
		if err != nil || h != nil || v.Reason != reason || v.Allowed != (reason == limit.NoReason) {
			c.errorf("a request for the route %s got %+v, hold %v, error %v", route, v, h, err)
		}
	}
	c.pair.note("a listed request")
}
