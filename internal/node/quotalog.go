package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// maxQuotaLines is how many quota events a node logs at a time, which is once a second.
const maxQuotaLines = 1_000

// runQuotaLog logs the quota events of this node's counters until ctx ends.
func (n *Node) runQuotaLog(ctx context.Context) {
	if n.cfg.LogQuotas == 0 {
		return
	}
	ticks := time.NewTicker(time.Second)
	defer ticks.Stop()
	for {
		select {
		case <-ticks.C:
			n.logQuotaEvents(n.clock.Now())
		case <-ctx.Done():
			n.logQuotaEvents(n.clock.Now() + int64(owner.QuotaEventDelay))
			return
		}
	}
}

func (n *Node) logQuotaEvents(now int64) {
	events, lost := n.table.QuotaEvents(now)
	logged := 0
	for _, e := range events {
		fields, ok := n.quotaFields(e.Counter)
		if !ok {
			continue
		}
		if logged == maxQuotaLines {
			lost++
			continue
		}
		logged++
		message := "a quota is nearly used up"
		if e.UsedUp {
			message = "a quota is used up"
		}
		n.cfg.Logger.Info(message, append(fields, "used", e.Used, "limit", e.Rule.Capacity())...)
	}
	if lost > 0 {
		n.cfg.Logger.Warn("there are too many quota events; some were not logged", "events", lost)
	}
}

// quotaFields returns the log fields that say whose a counter is. It returns false for a counter that is not the
// quota of a rule, such as a block, a per-IP backstop or one of Envoy's.
func (n *Node) quotaFields(counter []byte) (fields []any, ok bool) {
	name, err := rules.DescribeCounter(counter)
	if err != nil || name.ByAddress {
		return nil, false
	}
	labels, values := rules.CounterLabels(counter), name.Values
	switch kind := string(name.Of.Kind); {
	case name.Shared:
		fields = []any{"counter", name.Rule}
	case name.Of.Kind == rules.TierEntity:
		fields = []any{"tier", name.Of.Name, "rule", name.Rule}
	case name.Of.Name == "" || slices.Contains(labels, kind):
		fields = []any{"rule", name.Rule}
	default:
		fields = []any{"rule", name.Rule}
		labels = append(labels, kind)
		values = append(values, name.Of.Name)
	}
	for i, label := range labels {
		if label == "client" && n.cfg.Names == rules.BothNames && strings.HasPrefix(values[i], rules.HashedPrefix) {
			return nil, false // the counter under the plain key has the same events
		}
		if value, shown := n.quotaValue(label, values[i]); shown {
			fields = append(fields, strings.ReplaceAll(label, " ", "_"), value)
		}
	}
	return fields, true
}

// quotaValue returns one value of a counter as the log may show it. Any value that a client sends may be a secret.
func (n *Node) quotaValue(label, value string) (_ string, shown bool) {
	switch label {
	case "everyone":
		return "", false
	case "account":
		return value, true
	}
	if n.cfg.Names != rules.HashedNames {
		value = n.showValue(value)
	}
	isHash := n.namer != nil && strings.HasPrefix(value, rules.HashedPrefix)
	return value, isHash || n.cfg.LogClients
}
