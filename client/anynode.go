package client

import (
	"cmp"
	"context"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// callAnyNode sends one call to any node, outside the streams, and returns the response.
func (c *Client) callAnyNode(ctx context.Context, method string, ask wire.Out) (string, error) {
	answer, st, err := c.callUnary(ctx, method, ask)
	if err == nil && st.Code() != codes.OK {
		err = cmp.Or(ctx.Err(), anyNodeError(st))
	}
	return string(answer), err
}

// callUnary sends a call to a node that is up, and returns the call's status. If the connection ends before the
// call is sent, as when its node shuts down, callUnary tries again. The error says why no node got the call.
func (c *Client) callUnary(ctx context.Context, method string, ask wire.Out) (wire.In, *status.Status, error) {
	c.awaitThaw(ctx)
	return c.callPicked(ctx, c.cfg.Timeout, method, c.pick, func(*node) wire.Out { return ask })
}

// callPicked is callUnary for a call that chooses its node, and whose message depends on that node.
func (c *Client) callPicked(ctx context.Context, timeout time.Duration, method string, pick func() *node, messageFor func(*node) wire.Out) (wire.In, *status.Status, error) {
	timely, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	for {
		n, cc, err := c.connection(timely, pick)
		if err != nil {
			return "", nil, contextError(ctx, err)
		}
		ask := messageFor(n)
		var answer wire.In
		var receiver peer.Peer // gRPC fills it in only if it has begun to send the call
		st := status.Convert(cc.Invoke(timely, method, &ask, &answer, grpc.Peer(&receiver)))
		n.conn.put(cc)
		if st.Code() != codes.Unavailable || receiver.Addr != nil {
			return answer, st, nil
		}
		if c.sleep(timely, lookAgain) != nil {
			return "", nil, contextError(ctx, c.nobody())
		}
	}
}

func anyNodeError(st *status.Status) error {
	switch st.Code() {
	case codes.InvalidArgument:
		field, problem, _ := strings.Cut(st.Message(), ": ")
		return &limit.InputError{Field: field, Problem: problem}
	case codes.DeadlineExceeded:
		return ErrTimeout
	case codes.Canceled: // by Close
		return ErrLost
	}
	return &NodeError{st.Code(), st.Message()}
}
