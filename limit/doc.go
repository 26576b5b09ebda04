// Package limit has the types that all of ringlimit uses, and the algorithms.
//
//	Request  what a client wants to do: its key, the route, the cost
//	Rule     an algorithm with its parameters, checked and compiled
//	Charge   a rule applied to a counter: the work of the counter's owner
//	State    what a counter remembers
//	Verdict  the result
//
// Everything here is pure: an algorithm computes the result from a rule, a state, a time and a
// cost. It reads no clock, takes no lock and does no I/O. The package imports only the standard
// library, so that every other package can use its types.
//
// Times are Unix nanoseconds of the deciding node's [Clock]; durations are nanoseconds. The
// algorithms compute with integers and rationals, so results are exact for every rule that
// [NewRule] accepts.
package limit
