package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// These errors report why a call has no verdict. A call can also return a *[limit.InputError] for
// invalid input, a *[NodeError], or the error of the caller's context. If a refund may have been
// applied, the error is a *[limit.RefundError] that wraps one of these errors.
//
// Before you allow a request whose check has failed, make sure that front.IsOverloaded is false for the error.
var (
	// ErrUnavailable means that no node could be reached. The call was not counted. The returned error
	// wraps ErrUnavailable, and lists each node with the reason why it could not be reached. A call that
	// runs out of time while it waits for a connection also matches ErrUnavailable.
	ErrUnavailable error = &failure{text: "no node can be reached"}
	// ErrOverloaded means that too many calls are already waiting for the node. The call was not
	// counted.
	ErrOverloaded error = &failure{text: "too many calls are waiting for a node"}
	// ErrLost means that the connection broke before the reply arrived. The call may have been
	// counted, so the client never retries it.
	ErrLost error = &failure{text: "the connection to the node broke; the call may have been counted"}
	// ErrTimeout means that no reply arrived in time. The call may have been counted, unless the error
	// says that it was not sent. ErrTimeout also matches context.DeadlineExceeded.
	ErrTimeout error = &failure{text: "the node did not answer in time; the call may have been counted", is: context.DeadlineExceeded}
	// ErrClosed means that the client is closed. The call was not counted.
	ErrClosed = errors.New("ringlimit: the client is closed")
)

// errOverdue is the ErrTimeout of a call that was still here.
var errOverdue error = &failure{text: "no node accepted the call in time; it was not counted", is: ErrTimeout}

// errNoConnection is the error of a call that ran out of time while it waited for a connection.
var errNoConnection error = &failure{text: "no node accepted the call in time; it was not counted", is: errors.Join(ErrUnavailable, ErrTimeout)}

// errBacklog is the ErrOverloaded of a node that hangs. It is an outage, not overload.
var errBacklog error = &failure{text: "too many calls are waiting for a node that does not answer", is: ErrOverloaded}

// errNotResumed means that a node had no room for a hold, or could not reach its owner.
var errNotResumed error = &failure{text: "no node could keep the hold"}

// errNotSent means that the node is gone and that another one may be asked.
var errNotSent = errors.New("not sent")

// errOutdated means that a node's stream lacks wire.ProtocolHeader. Such a node would ignore the fields that it does
// not know, and so count differently.
var errOutdated = errors.New("runs a release before 0.9.0; upgrade the nodes before their clients")

// failure is one that another moment, or another node, may not have.
type failure struct {
	text string
	is   error
}

func (f *failure) Error() string     { return "ringlimit: " + f.text }
func (f *failure) Unwrap() error     { return f.is }
func (f *failure) Unavailable() bool { return true } // so that servers answer 503, not 500
func (f *failure) Overloaded() bool  { return f == ErrOverloaded }

// refusedError is the ErrUnavailable of a client whose token or certificate a node has refused.
type refusedError struct{ error }

func (e refusedError) Unwrap() error { return e.error }
func (refusedError) Refused()        {}

// NodeError is an error that a node returned instead of a verdict.
type NodeError struct {
	Code    codes.Code
	Message string
}

func (e *NodeError) Error() string {
	return fmt.Sprintf("ringlimit: the node returned %v: %s", e.Code, e.Message)
}

// Unavailable reports whether the call might succeed later or on another node.
func (e *NodeError) Unavailable() bool { return e.Code == codes.Unavailable }

// Overloaded reports whether the node was too busy to decide the call, which was not counted.
func (e *NodeError) Overloaded() bool { return e.Unavailable() && e.Message == wire.OverloadedMessage }

// contextError returns the error of a call whose context may have ended. A call that has waited for a connection
// until the context's deadline matches both the context's error and ErrUnavailable.
func contextError(ctx context.Context, err error) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && errors.Is(err, ErrUnavailable) {
		return fmt.Errorf("%w: %w", ctx.Err(), err)
	}
	return cmp.Or(ctx.Err(), err)
}

// refundError says of a refund that had this error whether it may be sent again. How
// many limits it was for the client does not know: it takes them for one.
func refundError(err error) error {
	if err == nil || refused(err) {
		return err
	}
	return &limit.RefundError{Of: 1, Err: err}
}

// refused says whether a call with this error has certainly changed no counter.
func refused(err error) bool {
	switch e := err.(type) {
	case *limit.InputError:
		return true
	case *NodeError:
		return e.Unavailable() || e.Code == codes.Unimplemented
	}
	return err == ErrOverloaded || err == errOverdue
}

// errorOf is the error of an answer.
func errorOf(e *wire.Error) error {
	switch {
	case e == nil:
		return nil
	case e.Code == codes.InvalidArgument:
		return &limit.InputError{Field: e.Field, Problem: strings.TrimPrefix(e.Message, e.Field+": ")}
	case e.Code == codes.DeadlineExceeded:
		return ErrTimeout
	}
	return &NodeError{e.Code, e.Message}
}
