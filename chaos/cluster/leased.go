package cluster

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/testkit/promtext"
)

// Leased sums up, over the nodes that run, the checks of keys that another node owns, and those of them
// that a lease has decided. Only the metrics tell: to a client a lease is the owner.
func (c *Cluster) Leased(ctx context.Context) (leased, foreign int64, err error) {
	checks, err := c.checks(ctx)
	return checks.With("source", "lease").Sum(), checks.Sum() - checks.With("source", "owner").Sum(), err
}

// checks returns the series of ringlimit_checks_total of all nodes that run.
func (c *Cluster) checks(ctx context.Context) (all promtext.Metrics, err error) {
	for _, n := range c.Running() {
		metrics, err := n.scrape(ctx)
		if err != nil {
			return nil, err
		}
		all = append(all, metrics.Named("ringlimit_checks_total")...)
	}
	return all, nil
}
