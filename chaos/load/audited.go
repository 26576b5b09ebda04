package load

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// auditedCheck asks once for a key, with one of its class's costs and with the other rules that its class names. It
// records the decision of each rule.
func (c *Clients) auditedCheck(ctx context.Context, key uint32) {
	keys := c.Keys.Counted(key, c.intn)
	question := c.ask(key)
	question.Cost = c.chooseCost(key)
	question.Attributes = c.Keys.Attributes(keys...)

	got, r, ok := c.check(ctx, key, question)
	if !ok {
		return
	}

	request := history.Request{Record: r}
	request.Cost = uint32(question.Cost)
	for _, counted := range keys {
		rule := c.Keys.Class(counted).Name
		request.Decisions = append(request.Decisions, got.decision(counted, rule))
		if rule == got.Rule {
			request.Key = counted // the answer's source is that of this rule
		}
	}
	c.History.Add(request.Record)
	c.History.AddRequest(request)
}

func (c *Clients) chooseCost(key uint32) int {
	costs := c.Keys.Class(key).Costs
	if len(costs) == 0 {
		return 1
	}
	return costs[c.intn(len(costs))]
}

// decision returns what the answer says of one rule.
func (a *answer) decision(key uint32, rule string) history.Decision {
	limits := a.Limits
	if len(limits) == 0 {
		limits = []answer{*a}
	}
	for _, l := range limits {
		if l.Rule == rule {
			retryAfter := time.Duration(l.RetryAfter) * time.Millisecond
			return history.Decision{Key: key, Denied: !l.Allowed, Reason: l.Reason, RetryAfter: retryAfter}
		}
	}
	return history.Decision{Key: key}
}
