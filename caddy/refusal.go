package caddylimit

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// closedIfRefused is a client that denies requests while the nodes refuse its token or certificate.
// Unlike an outage, that does not end by itself, so when_gone does not apply.
type closedIfRefused struct {
	*client.Client
	refused prometheus.Counter
}

// Check implements front.Checker.
func (c closedIfRefused) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	v, err := c.Client.Check(ctx, req)
	if !requests.IsRefused(err) {
		return v, err
	}
	c.refused.Inc()
	return limit.Verdict{Reason: limit.Unavailable}, nil
}
