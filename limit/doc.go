// Package limit defines the types that all of ringlimit's Go packages share.
//
//	Request  the input of a check: the client's key, the route and the cost
//	Verdict  the result of a check
//	Rule     the limit that has decided
//	Hold     the quota that a running request has reserved
//
// It also has the values that options and rules take, such as the constants of [Algorithm] and [OnFailure].
package limit
