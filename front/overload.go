package front

import "errors"

// overloaded is implemented by errors of a Checker that can tell overload from an outage.
type overloaded interface {
	error
	Overloaded() bool
}

// IsOverloaded reports whether a [Checker] failed because it was too busy, and not because it is down.
// Never allow a request after such an error, because a client can cause it by sending enough requests.
//
// It is true for a *[Problem] with Overloaded set, and for an error whose Overloaded method returns true.
func IsOverloaded(err error) bool {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p.Overloaded
	}
	o, ok := errors.AsType[overloaded](err)
	return ok && o.Overloaded()
}
