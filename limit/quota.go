package limit

import "time"

// Quota is what a client has used of one limit in code.
type Quota struct {
	// Used is the number of units that the client has used, including held and leased units. It can exceed Limit,
	// for example after the limit was lowered.
	Used int64
	// Limit is the number of units that the client may use, including any raise. For a bucket, that is its size.
	Limit int64
	// Remaining is the number of units that the client can take now.
	Remaining int64
	// ResetAt is when all usage so far will have expired. For a calendar period, it is always the period's end.
	ResetAt time.Time
}
