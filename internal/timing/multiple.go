package timing

import "time"

// UntilMultiple returns the time from now to the next multiple of interval. Periodic jobs that run
// at such times wake an idle process together, which costs much less than waking it for each job.
func UntilMultiple(now time.Time, interval time.Duration) time.Duration {
	return interval - time.Duration(now.UnixNano())%interval
}

// NextMultiple returns a channel that receives at the next multiple of interval.
func NextMultiple(interval time.Duration) <-chan time.Time {
	return time.After(UntilMultiple(time.Now(), interval))
}
