package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
)

// probePoll is how often a probe looks whether a node has connected.
const probePoll = 5 * time.Millisecond

// probe sends a peek to all nodes, and returns nil as soon as one node has decided it; see package probing. Otherwise the
// error is a node's rejection of the request or of the client's credentials, if there is one.
func (c *Client) probe(ctx context.Context, req limit.Request) error {
	if err := prepare(&req); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	results := make([]error, len(c.nodes))
	var asking sync.WaitGroup
	for i, n := range c.nodes {
		asking.Go(func() {
			results[i] = c.probeNode(ctx, n, &req)
			if results[i] == nil {
				cancel()
			}
		})
	}
	asking.Wait()

	var rejection error
	for _, err := range results {
		if err == nil {
			return nil
		}
		if _, invalid := errors.AsType[*limit.InputError](err); invalid {
			rejection = err
		}
	}
	if rejection != nil {
		return rejection
	}
	return c.unansweredProbe()
}

// probeNode waits for a connection even if the node is down, because the address may lead to another node next time.
func (c *Client) probeNode(ctx context.Context, n *node, req *limit.Request) error {
	for !n.refuses.Load() {
		if n.is(batch.Up) {
			err := n.ask(ctx, req, check, c.deadline(ctx), new(limit.Verdict))
			if err != errNotSent {
				return err
			}
		}
		if err := c.sleep(ctx, probePoll); err != nil {
			return err
		}
	}
	return ErrUnavailable
}

// unansweredProbe returns the error of a probe that no node has answered. It is a refusal if a node has rejected the
// client's credentials, even if that node is gone now, unless another node has accepted them.
func (c *Client) unansweredProbe() error {
	err := c.because(ErrUnavailable)
	var refusal error
	for _, n := range c.nodes {
		if n.is(batch.Up) {
			return err
		}
		if reason := n.refusal.Load(); reason != nil {
			refusal = refusedError{fmt.Errorf("%w: %s: %s", ErrUnavailable, n.address, *reason)}
		}
	}
	if refusal != nil {
		return refusal
	}
	return err
}
