package counter

import (
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/limit"
)

// maxUnitsPerRequest is _MAX_PARTS_PER_HIT in the SDK for Python.
const maxUnitsPerRequest = 1_000_000

// UnitsPerRequest returns what one request costs under a store's limit in code. That is 1, except in the sliding window
// counter for Python's limits library. To round as that library does, the store counts small parts of a request, and
// has the library's limit in the name, as in "shop-limits-5-per-60s".
func UnitsPerRequest(limitName string, spec *limit.Spec) int64 {
	start := strings.LastIndex(limitName, "limits-")
	if spec.Algorithm != limit.SlidingWindowCounter || start < 0 {
		return 1
	}
	text, _, _ := strings.Cut(limitName[start+len("limits-"):], "-per-")
	requests, err := strconv.ParseInt(text, 10, 64)
	if err != nil || requests < 0 || requests >= limit.MaxLimit {
		return 1
	}
	units := min(maxUnitsPerRequest, limit.MaxLimit/(requests+1))
	if spec.Limit != (requests+1)*units-1 {
		return 1
	}
	return units
}

// UnitsPerRequest is the function of that name for any counter.
func (n Name) UnitsPerRequest(spec *limit.Spec) int64 {
	if spec.Algorithm != limit.SlidingWindowCounter {
		return 1
	}
	p := n.Cut()
	if !p.InCode() || p.Preflight {
		return 1
	}
	return UnitsPerRequest(view(p.Rule), spec)
}
