package algorithm

import "github.com/ringlimit/ringlimit/limit"

// compatibleSpec returns the Spec without the fields that the files of version 0.2.0 lack.
func compatibleSpec(s limit.Spec) limit.Spec {
	return limit.Spec{
		Algorithm: s.Algorithm, Limit: s.Limit, Window: s.Window, Calendar: s.Calendar, Timezone: s.Timezone,
		Burst: s.Burst, Police: s.Police, Durability: s.Durability, Scope: s.Scope, Elsewhere: s.Elsewhere,
	}
}

// Compatible returns the closest rule that a file of version 0.2.0 can have. That is r itself, unless its windows
// start at the first request or on a billing day. The result's windows start by the clock.
func (r *Rule) Compatible() *Rule {
	if r.compiled().compatible != nil {
		return r.compiled().compatible
	}
	return r
}
