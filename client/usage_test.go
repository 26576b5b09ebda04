package client_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

func (c *counters) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	if req.Key == "ownerless" {
		return limit.Usage{}, front.NewProblem(503, "", "the owner did not answer")
	}
	if requests.IsForAccount(&req) {
		req.Key = req.Attributes[limit.AccountAttribute]
	}
	req.Peek = true
	v, err := c.Check(ctx, req)
	return limit.Usage{Limits: []limit.LimitUsage{{Rule: c.rule.Name, Used: v.Limit - v.Remaining}}}, err
}

func TestUsage(t *testing.T) {
	n := newNodes(t)
	n.start("a", counting(t, limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 3, Window: limit.MaxWindow}))
	c := n.client("a")
	if _, err := c.Check(t.Context(), limit.Request{Key: "k", Cost: 2}); err != nil {
		t.Fatal(err)
	}
	usage, err := c.Usage(t.Context(), limit.Request{Key: "k"})
	if err != nil || len(usage.Limits) != 1 || usage.Limits[0] != (limit.LimitUsage{Rule: "global", Used: 2}) {
		t.Errorf("got %+v, %v", usage, err)
	}
	if usage, err = c.Usage(t.Context(), limit.ForAccount("k")); err != nil || usage.Limits[0].Used != 2 {
		t.Errorf("an account: got %+v, %v", usage, err)
	}
	_, err = c.Usage(t.Context(), limit.Request{Key: "k", Tier: "gold"})
	if input, ok := errors.AsType[*limit.InputError](err); !ok || input.Field != "tier" {
		t.Errorf("an unknown tier: %v", err)
	}
	_, err = c.Usage(t.Context(), limit.Request{Key: "ownerless"})
	if node, ok := errors.AsType[*client.NodeError](err); !ok || node.Code != codes.Unavailable {
		t.Errorf("without an owner: %v", err)
	}
}

func TestUsageReturnsTheErrorOfItsContext(t *testing.T) {
	c, err := client.New(client.Config{
		Addresses: []string{"passthrough:///silent"}, Timeout: time.Minute,
		Dial: func(ctx context.Context, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := c.Usage(ctx, limit.Request{Key: "k"}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
