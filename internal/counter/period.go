package counter

import (
	"bytes"
	"strings"

	"github.com/ringlimit/ringlimit/limit"
)

// The algorithm in the name of a limit in code is followed by the limit's period, so that two limits with one name count
// apart.

// DryRun ends the algorithm in the name of a dry run's counter. Such a counter has no legacy name without its period.
const DryRun = suffixMark + "dry_run"

const suffixMark = "@"

// Period returns what follows the algorithm in the name of a limit in code.
func Period(limitName string, spec *limit.Spec) string {
	switch {
	case spec.Algorithm == limit.Concurrency:
		return ""
	case spec.Algorithm == limit.SlidingWindowLog && isStoresHistory(limitName):
		return suffixMark + "any"
	case spec.Calendar != limit.NoCalendar:
		return suffixMark + spec.Calendar.String()
	case spec.Starts == limit.StartsFirstRequest: // each request may name another length
		return suffixMark + spec.Starts.String()
	}
	return suffixMark + spec.Window.String()
}

// isStoresHistory recognizes the logs of the stores for Django REST framework and NestJS. Those libraries have one
// history for all rates, and delete it without naming a rate. A namespace may come before the name.
func isStoresHistory(limitName string) bool {
	name := limitName[strings.IndexByte(limitName, ':')+1:]
	return name == "nestjs-throttler" || name == "throttle" || strings.HasPrefix(name, "throttle-")
}

// cutSuffix splits the algorithm in a name from its period and [DryRun].
func cutSuffix(part []byte) (algorithm, suffix []byte) {
	algorithm, _, _ = bytes.Cut(part, []byte(suffixMark))
	return algorithm, part[len(algorithm):]
}

// QuotaSuffix returns what follows the algorithm in the name of a customer's quota. Quotas with different suffixes can
// apply to one request, or count different requests, so they must not share a counter.
func QuotaSuffix(spec *limit.Spec, always bool, routePattern string) string {
	suffix := Period("", spec)
	if spec.Starts == limit.StartsFirstRequest { // its period lacks the length
		suffix += suffixMark + spec.Window.String()
	}
	if spec.Algorithm == limit.SlidingWindowCounter { // a name has the same algorithm for sliding_window
		suffix += suffixMark + "estimated"
	}
	if always {
		suffix += suffixMark + "always"
	}
	if routePattern != "" {
		suffix += suffixMark + routePattern
	}
	return suffix
}

// IsQuota reports whether the counter is a customer's quota, which has one counter in all tiers.
func (p *Parts) IsQuota() bool {
	_, suffix := cutSuffix(p.algorithm)
	return p.IsShared() && len(suffix) > 0
}

// IsDryRun reports whether n is the counter of a dry run.
func (n Name) IsDryRun() bool { return bytes.HasSuffix(n.Cut().algorithm, []byte(DryRun)) }

// ClientPart returns the part of n that a client's counters of one limit in code have in common, whatever their
// periods are, and whether or not they are dry runs. It returns any other name as it is.
func (n Name) ClientPart() []byte {
	p := n.Cut()
	if !p.InCode() || p.algorithm == nil {
		return n
	}
	return p.labels
}
