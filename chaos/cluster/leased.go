package cluster

import (
	"context"
	"strconv"
	"strings"
)

// Leased sums up, over the nodes that run, the checks of keys that another node owns, and those of them
// that a lease has decided. Only the metrics tell: to a client a lease is the owner.
func (c *Cluster) Leased(ctx context.Context) (leased, foreign int64, err error) {
	for _, n := range c.Running() {
		metrics, err := n.Metrics(ctx)
		if err != nil {
			return 0, 0, err
		}
		leased += checks(metrics, `source="lease"`)
		foreign += checks(metrics, "") - checks(metrics, `source="owner"`)
	}
	return leased, foreign, nil
}

// checks sums up the series of ringlimit_checks_total that have the label.
func checks(metrics, label string) (sum int64) {
	for line := range strings.Lines(metrics) {
		series, value, _ := strings.Cut(strings.TrimSpace(line), "} ")
		x, err := strconv.ParseFloat(value, 64)
		if err == nil && strings.HasPrefix(series, "ringlimit_checks_total{") && strings.Contains(series, label) {
			sum += int64(x)
		}
	}
	return sum
}
