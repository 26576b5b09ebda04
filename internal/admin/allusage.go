package admin

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/status"
)

// AllUsage implements Cluster.
func (a nodeCluster) AllUsage(ctx context.Context, filter status.CounterFilter, visit func([]status.Counter, float64) error) error {
	n, err := a.get()
	if err != nil {
		return err
	}
	return n.AllUsage(ctx, filter, visit)
}

// PreviousUsage implements Cluster.
func (a nodeCluster) PreviousUsage(ctx context.Context, filter status.CounterFilter, visit func([]status.Total, float64) error) error {
	n, err := a.get()
	if err != nil {
		return err
	}
	return n.PreviousUsage(ctx, filter, visit)
}
