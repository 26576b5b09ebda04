package peerrpc

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// RecentResets returns no resets.
//
// Deprecated: Resets move with their counters, so nodes no longer ask each other for them.
func (p *Pool) RecentResets(ctx context.Context, m membership.Member, maxAge time.Duration) ([]owner.Reset, error) {
	return nil, nil
}
