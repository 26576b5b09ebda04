package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	acquireMethod = "/ringlimit.v1.Waiting/Acquire"
	pauseMethod   = "/ringlimit.v1.Waiting/Pause"
)

// errCannotWait is the error of a node that lacks the service Waiting.
var errCannotWait = &NodeError{codes.Unimplemented, "in Envoy mode, waiting needs a token or a client certificate"}

// acquirer implements wait.Acquirer.
type acquirer struct{ *Client }

func (a acquirer) Acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	checks, err := prepareAll(w.Checks)
	if err != nil {
		return wait.Answer{}, err
	}
	w.Checks = checks
	answer, err := a.acquire(ctx, w)
	if err != nil && requests.AreShadows(checks) {
		answer.Verdict, err = a.allowUnanswered(ctx, &checks[0], answer.Verdict, err)
	}
	return answer, err
}

func (a acquirer) Pause(ctx context.Context, checks []limit.Request, d time.Duration) error {
	checks, err := prepareAll(checks)
	if err != nil {
		return err
	}
	_, err = a.callAnyNode(ctx, pauseMethod, wire.AppendPause(nil, checks, d))
	return explainUnimplemented(err)
}

// prepareAll returns prepared copies of the checks.
func prepareAll(checks []limit.Request) ([]limit.Request, error) {
	if len(checks) == 0 {
		return nil, &limit.InputError{Field: "checks", Problem: "is empty; a group needs at least one limit"}
	}
	checks = slices.Clone(checks)
	for i := range checks {
		if err := prepare(&checks[i]); err != nil {
			return nil, err
		}
	}
	return checks, nil
}

// An acquisition is one request of a waiter.
type acquisition struct {
	wire.Acquire
	session *session // of the node that got the request; nil: it was not sent, or the node has no stream yet
}

func (c *Client) acquire(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	c.awaitThaw(ctx)
	for i := range w.Checks {
		if err := c.holds.awaitStray(ctx, w.Checks[i].Key); err != nil {
			return wait.Answer{}, err
		}
	}
	a := &acquisition{Acquire: wire.Acquire{Waiter: w, TTL: adoptWithin}}
	if w.Holds {
		a.HoldNumber = c.holds.nextNumber()
	}
	if w.Holds && w.SplitsHold {
		a.SlotsNumber = c.holds.nextNumber()
	}
	acquired, err := c.sendAcquisition(ctx, a)
	if err != nil {
		c.holds.disown(a.session, a.HoldNumber)
		c.holds.disown(a.session, a.SlotsNumber)
		return wait.Answer{}, err
	}
	return c.takeHolds(ctx, a, &acquired)
}

func (c *Client) sendAcquisition(ctx context.Context, a *acquisition) (wire.Acquired, error) {
	timeout := c.cfg.Timeout
	if a.IsOpen {
		timeout += wait.LongestOpen
	}
	pick := func() *node { return c.nodeFor(&a.Waiter) }
	message, st, err := c.callPicked(ctx, timeout, acquireMethod, pick, a.messageFor)
	if err != nil {
		return wire.Acquired{}, err
	}
	if st.Code() != codes.OK {
		return wire.Acquired{}, cmp.Or(ctx.Err(), c.acquisitionError(ctx, a, st))
	}
	acquired, err := wire.ReadAcquired(string(message))
	if err != nil {
		return wire.Acquired{}, &NodeError{codes.Internal, err.Error()}
	}
	return acquired, nil
}

// nodeFor returns the node to ask, or nil.
func (c *Client) nodeFor(w *wait.Waiter) *node {
	var n *node
	if w.Holds {
		n = c.holderOf(&w.Checks[0])
	} else {
		n = c.pick()
	}
	if n == nil || c.givesUpOn(n) {
		return nil
	}
	return n
}

func (a *acquisition) messageFor(n *node) wire.Out {
	a.session = n.session.Load()
	a.Session = ""
	if a.session != nil && a.Holds {
		a.Session = a.session.id
	}
	return wire.AppendAcquire(nil, &a.Acquire)
}

func (c *Client) acquisitionError(ctx context.Context, a *acquisition, st *status.Status) error {
	switch code := st.Code(); {
	case c.ctx.Err() != nil:
		return ErrClosed
	case code == codes.DeadlineExceeded && a.session != nil:
		// Only a call on the stream can show that the node hangs, and send the next request elsewhere.
		_ = a.session.node.settle(new(wire.Settle), c.deadline(context.Background()), batch.NewInbox())
	case code == codes.Unauthenticated && c.awaitEnd(ctx, a.session):
		return ErrLost // the next connection has the current token, or reports that it is refused
	}
	return explainUnimplemented(anyNodeError(st))
}

// tokenCheckedWithin is how long a node may take to end a stream whose token has been removed.
const tokenCheckedWithin = 2 * time.Second

// awaitEnd reports whether a session ends within that time.
func (c *Client) awaitEnd(ctx context.Context, s *session) bool {
	if s == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, tokenCheckedWithin)
	defer cancel()
	for !s.over.Load() && c.sleep(ctx, firstPause) == nil {
	}
	return s.over.Load()
}

func explainUnimplemented(err error) error {
	if refusal, ok := errors.AsType[*NodeError](err); ok && refusal.Code == codes.Unimplemented {
		return errCannotWait
	}
	return err
}
