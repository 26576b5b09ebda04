package node

import (
	"net/netip"
	"time"

	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/membership"
)

func (n *Node) newRecorder() *watch.Recorder {
	return watch.NewRecorder(watch.Config{
		Now: time.Now, Totals: n.metrics.Totals, RuleLabel: n.metrics.RuleLabel,
		Logger: n.cfg.Logger, LogRefusals: n.cfg.LogRefusals, LogClients: n.cfg.LogClients,
		Drained: func(m membership.Member) bool {
			return n.roster.Gossip().Drained(m) || n.driver.Draining(m)
		},
	})
}

// showValue hashes a value that may be an API key if this node hashes names. Envoy does not say which values are secrets.
func (n *Node) showValue(value string) string {
	if _, err := netip.ParseAddr(value); err == nil {
		return value
	}
	if n.namer != nil {
		return n.namer.Hash(value)
	}
	return value
}
