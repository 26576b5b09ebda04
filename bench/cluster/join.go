package cluster

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringlimit/ringlimit/bench/rival"
	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/limit"
)

// MeasureJoin fills two nodes with counters, and returns how long a third takes to fetch its share and
// become ready. Meanwhile, the nodes get about 2,000 checks a second.
func MeasureJoin(ctx context.Context, env *rival.Env, counters int) (time.Duration, error) {
	fleet := rival.NewFleet(rival.Limit{Count: 1000, Window: 365 * 24 * time.Hour}) // what was used stays used
	if err := fleet.Start(ctx, env, 2); err != nil {
		return 0, err
	}
	c, err := client.New(client.Config{Addresses: fleet.GRPC(), Timeout: 5 * time.Second})
	if err != nil {
		return 0, err
	}
	defer c.Close()
	check := func(key string) (limit.Verdict, error) { return c.Check(ctx, limit.Request{Key: key, Tier: "auto"}) }
	if err := fill(ctx, counters, check); err != nil {
		return 0, err
	}
	if err := fleet.Settle(ctx, 2); err != nil {
		return 0, err
	}

	joining, joined := context.WithCancel(ctx)
	var checks errgroup.Group
	checks.Go(func() error {
		_, err := steadily(joining, 2, counters, func(key string) error { return remembers(check(key)) })
		return err
	})
	began := time.Now()
	err = fleet.Add(ctx, env)
	took := time.Since(began)
	joined()
	return took, errors.Join(err, checks.Wait())
}
