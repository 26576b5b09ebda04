package remote

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// refusalWait is how long Refusal waits for the servers. Kubernetes gives a probe one second by default.
	refusalWait = 700 * time.Millisecond
	// peekEvery is how often Refusal tries a server that it cannot reach.
	peekEvery = 10 * time.Millisecond
)

// Refusal returns an error if a server is too old or has rejected this program's token or the given limit, and no server
// accepts them. It returns nil if no server has ever been reached. declared is one of the program's limits in code, or nil
// if it has none.
func (c *Checker) Refusal(ctx context.Context, declared *limit.CallerLimit) error {
	errs := c.peekEverywhere(ctx, limit.Request{Key: "ringlimit-readiness", Limit: declared, Peek: true})
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.Contains(errs, nil) {
		c.refusal = nil
		return nil
	}
	for _, refuses := range []func(error) bool{requests.IsRefused, IsOutdated, RefusesLimits} { // the last one prevails
		if i := slices.IndexFunc(errs, refuses); i >= 0 {
			c.refusal = errs[i]
		}
	}
	if requests.IsRefused(c.refusal) && slices.ContainsFunc(errs, acceptsToken) {
		c.refusal = nil
	}
	return c.refusal
}

// peekEverywhere sends a peek to all servers, and returns their errors as soon as one server has decided it. Each
// server gets its own client, so that a server that hangs or is down cannot hide the refusal of another. The Checker's client
// takes part too, because it has had more time to connect.
func (c *Checker) peekEverywhere(ctx context.Context, req limit.Request) []error {
	ctx, cancel := context.WithTimeout(ctx, refusalWait)
	defer cancel()
	clients := []*client.Client{c.client}
	if addresses := c.cfg.Client.Addresses; len(addresses) > 1 {
		for _, address := range addresses {
			cfg := c.cfg.Client
			cfg.Addresses = []string{address}
			cfg.Logger = nil
			single, _ := client.New(cfg) // New has accepted these settings
			defer single.Close()
			clients = append(clients, single)
		}
	}
	return each.AtOnce(clients, func(asked *client.Client) error {
		err := peekUntilReached(ctx, asked, req)
		if err == nil {
			cancel()
		}
		return err
	})
}

// peekUntilReached tries again while no server can be reached, because an address may lead to another server next time.
func peekUntilReached(ctx context.Context, c *client.Client, req limit.Request) error {
	deadline, _ := ctx.Deadline()
	for {
		_, err := c.Check(ctx, req)
		// A peek that began after the deadline would look like one that a server has accepted and not answered.
		if !errors.Is(err, client.ErrUnavailable) || requests.IsRefused(err) || time.Until(deadline) < 5*peekEvery {
			return err
		}
		if timing.Sleep(ctx, peekEvery) != nil {
			return err
		}
	}
}

// RefusesLimits reports whether an error of [Checker.Refusal] means that the servers do not accept the limit in code.
func RefusesLimits(err error) bool {
	invalid, ok := errors.AsType[*limit.InputError](err)
	return ok && (invalid.Field == "limit" || strings.HasPrefix(invalid.Field, "limit."))
}

// IsOutdated reports whether an error means that the servers have to be upgraded.
func IsOutdated(err error) bool {
	refusal, ok := errors.AsType[*client.NodeError](err)
	return ok && refusal.Code == codes.Unimplemented
}

// acceptsToken reports whether the error comes from a server that is connected, but overloaded or too slow.
func acceptsToken(err error) bool {
	isLate := errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, client.ErrUnavailable)
	answer, isAnswer := errors.AsType[*client.NodeError](err)
	return isLate || isAnswer && answer.Unavailable()
}
