package client

import (
	"cmp"
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// callAnyNode sends one call to any node, outside the streams, and returns the response.
func (c *Client) callAnyNode(ctx context.Context, method string, ask wire.Out) (string, error) {
	c.awaitThaw(ctx)
	timely, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	answer, st, err := c.callUnary(timely, method, ask)
	if err != nil {
		return "", contextError(ctx, err)
	}
	if st.Code() != codes.OK {
		return "", cmp.Or(ctx.Err(), anyNodeError(st))
	}
	return string(answer), nil
}

// callUnary sends a call to a node that is up, and returns the call's status. If the connection ends before the
// call is sent, as when its node shuts down, callUnary tries again. The error says why no node got the call.
func (c *Client) callUnary(ctx context.Context, method string, ask wire.Out) (wire.In, *status.Status, error) {
	return c.callPicked(ctx, method, c.pick, func(*node) wire.Out { return ask })
}

// callPicked is callUnary for a call that chooses its node, and whose message depends on that node.
func (c *Client) callPicked(ctx context.Context, method string, pick func() *node, messageFor func(*node) wire.Out) (wire.In, *status.Status, error) {
	for {
		n, cc, err := c.connection(ctx, pick)
		if err != nil {
			return "", nil, err
		}
		ask := messageFor(n)
		var answer wire.In
		var receiver peer.Peer // gRPC fills it in only if it has begun to send the call
		st := status.Convert(cc.Invoke(ctx, method, &ask, &answer, grpc.Peer(&receiver)))
		n.conn.put(cc)
		if st.Code() != codes.Unavailable || receiver.Addr != nil {
			return answer, st, nil
		}
		if c.sleep(ctx, lookAgain) != nil {
			return "", nil, c.nobody()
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
