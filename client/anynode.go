package client

import (
	"cmp"
	"context"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// callAnyNode sends one call to any node, outside the streams, and returns the response.
func (c *Client) callAnyNode(ctx context.Context, method string, ask wire.Out) (string, error) {
	timely, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	l, cc, err := c.connection(timely)
	if err != nil {
		return "", cmp.Or(ctx.Err(), err)
	}
	defer l.put(cc)
	var answer wire.In
	if err := cc.Invoke(timely, method, &ask, &answer); err != nil {
		if ctx.Err() != nil {
			return "", ctx.Err()
		}
		return "", anyNodeError(status.Convert(err))
	}
	return string(answer), nil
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
	case codes.Unimplemented:
		return &NodeError{codes.Unimplemented, "the node does not support this call; upgrade it"}
	}
	return &NodeError{st.Code(), st.Message()}
}
