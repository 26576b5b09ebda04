package client

import (
	"context"
	"errors"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

const checkMethod = "/ringlimit.v1.RateLimiter/Check"

var errOutdated = errors.New("runs a release before 0.8.0; upgrade the nodes before their clients")

// errCannotWait is the error of a node that lacks the service Waiting.
var errCannotWait = &NodeError{codes.Unimplemented, "waiting needs release 0.9.0 or later, and a token in Envoy mode; upgrade the servers first"}

// checkRelease returns errOutdated if the node of a new link is too old. Such a node would ignore the fields that it
// does not know, and would for example enforce a dry run.
//
// Release 0.8.0 does not announce its protocol, but it is the first that accepts a key of any length. So the client
// sends a check whose key and route are both too long. Every node refuses it, but only an older node blames the key.
func (l *link) checkRelease(ctx context.Context) error {
	if len(l.stream.Header.Get(wire.ProtocolHeader)) > 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	invalid := limit.Request{Key: strings.Repeat("k", limit.MaxKeyBytes+1), Route: strings.Repeat("r", limit.MaxRouteBytes+1)}
	ask := wire.Out(wire.AppendCheck(nil, &invalid))
	refusal := status.Convert(l.cc.Invoke(ctx, checkMethod, &ask, new(wire.In)))
	if refusal.Code() != codes.InvalidArgument {
		return refusal.Err()
	}
	if strings.HasPrefix(refusal.Message(), "key:") {
		return errOutdated
	}
	return nil
}

// inputError returns the error for a field that a node has refused. The client sends only valid names of calendars, so a
// node that refuses the name is too old.
func inputError(field, problem string) error {
	if field == "limit.calendar" {
		return &NodeError{codes.Unimplemented, "it is too old for a billing day, a week or a year; upgrade the nodes before their clients"}
	}
	return &limit.InputError{Field: field, Problem: problem}
}

// outdatedError returns the error of a call that no node could take because the nodes are too old, and otherwise nil. It is
// not an outage, so that nobody allows the request instead. But if the client has used a newer node, that node's absence is one.
func (c *Client) outdatedError() error {
	var err error
	for _, n := range c.nodes {
		switch {
		case n.outdated.Load():
			err = &NodeError{codes.Unimplemented, n.address + " " + errOutdated.Error()}
		case n.hasConnected.Load():
			return nil
		}
	}
	return err
}
