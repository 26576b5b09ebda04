// Package algorithm implements the rate limiting algorithms.
//
//	Rule    an algorithm and its parameters, validated and compiled
//	Charge  the work that a counter's owner does: apply one rule to one counter
//	State   the stored state of a counter
//
// The algorithms are pure functions of a rule, a state, a time and a cost. They read no clock, take no
// lock and do no I/O.
//
// Times are Unix nanoseconds on the deciding node's [Clock], and durations are nanoseconds. The
// algorithms use integers and rationals, so their results are exact for every rule that [NewRule]
// accepts.
package algorithm
