package requests

import (
	"errors"
)

// ErrNoHold means that the hold with the given id ended some time ago, or that the node that kept it has
// crashed. Nothing was charged.
var ErrNoHold = errors.New("there is no such hold: it has ended, or its node has crashed")

// IsUnavailable reports whether a valid request has got no verdict, but may get one at another time or node.
func IsUnavailable(err error) bool {
	failure, ok := errors.AsType[interface {
		error
		Unavailable() bool
	}](err)
	return ok && failure.Unavailable()
}

// IsRefused reports whether a node has refused the client's token or certificate.
func IsRefused(err error) bool {
	_, ok := errors.AsType[interface {
		error
		Refused()
	}](err)
	return ok
}

// IsOutage reports whether a request that has failed with err may succeed a moment later. Unlike an outage, a refusal
// does not end by itself.
func IsOutage(err error) bool { return IsUnavailable(err) && !IsRefused(err) }
