package admin

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/status"
)

// AllUsage implements adminfront.Cluster.
func (a cluster) AllUsage(ctx context.Context, filter status.CounterFilter, visit func([]status.Counter, float64) error) error {
	n, err := a.get()
	if err != nil {
		return err
	}
	return n.AllUsage(ctx, filter, visit)
}

// PreviousUsage implements adminfront.Cluster.
func (a cluster) PreviousUsage(ctx context.Context, filter status.CounterFilter, visit func([]status.Total, float64) error) error {
	n, err := a.get()
	if err != nil {
		return err
	}
	return n.PreviousUsage(ctx, filter, visit)
}
