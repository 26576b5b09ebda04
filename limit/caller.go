package limit

import "time"

// CallerLimit is a limit that a request brings along, and that applies in place of the rules; see
// [Request].Limit. Its fields mean the same as those of a rule, and their zero values select the defaults.
//
// Requests share a counter if they have the same key, Name, Algorithm, Window, Calendar, Starts and Shadow. SlidingWindow
// and SlidingWindowCounter count as one algorithm for that purpose. The other fields may change
// without resetting the counter. The numbers may differ for each client.
//
// With StartsFirstRequest, the request that opens a window fixes its end, and the Window of later requests
// has no effect until then. Such a Window may differ in each request, like the time until midnight.
type CallerLimit struct {
	Name       string    // required; printable ASCII
	Algorithm  Algorithm // the default is SlidingWindow, or FixedWindow with Calendar or StartsFirstRequest
	Limit      int64     // 0 denies every request
	Window     time.Duration
	Calendar   Calendar // an alternative to Window
	Timezone   string
	Starts     Starts
	Burst      int64 // the default is Limit, also for the queue of a LeakyBucket; see [NoQueue]
	Estimate   int64
	OnFailure  OnFailure
	Durability Durability
	// Shadow makes the limit count and report requests without denying or delaying any (a dry run). It has counters of
	// its own, so enforcement starts at zero.
	Shadow bool
	// NominalLimit is for a caller that only counts here, with a FixedWindow whose Limit is [MaxLimit], and compares the
	// count with its own limit. It is that limit, which lookups then show. A request beyond it counts as denied in lists
	// and metrics, and [DurabilityAuto] applies to it. It never affects a decision. Zero means unknown.
	NominalLimit int64
	// BillingDay is the day on which a CalendarMonth starts, from 1 to 31. A month that is too short for it starts on its
	// last day. Zero selects the billing_day of the client's entry in the rules, or else the first of the month.
	BillingDay int64
	// Label is the name that people see in place of Name. It does not affect which counter is used. Package client does
	// not send it.
	Label string
}

// NoQueue is the Burst of a [CallerLimit] whose LeakyBucket denies a request instead of delaying it.
const NoQueue = -1

// CallerTier is the Tier of a [Rule] that was made from a [CallerLimit].
const CallerTier = "(caller)"
