package node

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// blockingFields returns a rule that applies only to the requests of attempt. Its window ends soon, so that only the
// block can deny them later.
func (p *featurePair) blockingFields() string {
	by := "attribute login"
	if p.countsAccounts() {
		by += ", account"
	}
	return "by: [" + by + "], algorithm: sliding_window_log, limit: 1, window: 1s, block_for: 1h, on_failure: deny, " +
		"durability: " + p.durability
}

func (c *testCustomer) loginRequest() limit.Request {
	req := c.logins.request(1)
	req.Attributes["login"] = c.logins.key
	return req
}

// attempt checks a second key of the customer, under the pair's rules and the blocking rule.
func (c *testCustomer) attempt() limit.Verdict {
	v, err := c.fleet.answering(c.hosts...)[0].Check(c.logins.ctx, c.loginRequest())
	if err != nil {
		c.fleet.t.Errorf("%s: %v", c.pair.name, err)
	}
	return v
}

// getBlocked starts a block before the event. A pair with resets lifts it again.
func (c *testCustomer) getBlocked() {
	if !c.pair.blocks {
		return
	}
	c.attempt()
	if v := c.attempt(); v.Reason != limit.Blocked {
		c.fleet.t.Errorf("%s: the first denial started no block: %+v", c.pair.name, v)
	}
	if !c.pair.resets {
		return
	}
	req := c.loginRequest()
	if c.pair.countsAccounts() {
		req = c.logins.wholeAccount(req)
	}
	_, err := c.pick(c.hosts).Reset(c.logins.ctx, req, "")
	if err != nil {
		c.fleet.t.Errorf("%s: lifting the block: %v", c.pair.name, err)
	}
}

// expectBlocked checks that the block has outlasted the event, and has not started again. A lifted block
// must not return.
func (c *testCustomer) expectBlocked() {
	if !c.pair.blocks {
		return
	}
	v := c.attempt()
	switch {
	case c.pair.resets && !v.Allowed:
		c.fleet.t.Errorf("%s: the lifted block is back: %+v", c.pair.name, v)
	case !c.pair.resets && (v.Reason != limit.Blocked || v.RetryAfter >= time.Hour):
		c.fleet.t.Errorf("%s: the block is lost: %+v", c.pair.name, v)
	}
	c.pair.note("a block")
}
