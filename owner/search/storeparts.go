package search

import (
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// A StorePart says what one of a store's counters is for. Most stores for Node.js need several counters for one limit.
type StorePart int

const (
	// WholeLimit is a counter that is a limit by itself.
	WholeLimit StorePart = iota
	// SecondCount is a log that counts the same requests as the limit's fixed window. Its own limit is only a capacity.
	SecondCount
	// BlockCount is a counter that is full while a block lasts.
	BlockCount
	// BlockTimer is a token bucket whose missing tokens measure the time left in a block.
	BlockTimer
)

// PartOfStore recognizes a counter by the name of its limit in code. The stores never change these names, because
// their versions share counters. A client's namespace may come before the name.
func PartOfStore(name string, algorithm limit.Algorithm) StorePart {
	name = name[strings.IndexByte(name, ':')+1:]
	switch {
	case name == "nestjs-throttler" && algorithm == limit.SlidingWindowLog:
		return SecondCount
	case name == "nestjs-throttler-block":
		return BlockCount
	case algorithm == limit.TokenBucket && strings.HasPrefix(name, "rate-limiter-flexible-") && strings.HasSuffix(name, "-block"):
		return BlockTimer
	case name == "fastify-rate-limit-penalty":
		return BlockTimer
	}
	return WholeLimit
}

// maxUnitsPerRequest is _MAX_PARTS_PER_HIT in the SDK for Python.
const maxUnitsPerRequest = 1_000_000

// UnitsPerRequest returns what one request costs under a store's limit in code. That is 1, except in the sliding window
// counter for Python's limits library. To round as that library does, the store counts small parts of a request, and
// has the library's limit in the name, as in "shop-limits-5-per-60s".
func UnitsPerRequest(name string, rule *algorithm.Rule) int64 {
	start := strings.LastIndex(name, "limits-")
	if rule.Algorithm != limit.SlidingWindowCounter || start < 0 {
		return 1
	}
	text, _, _ := strings.Cut(name[start+len("limits-"):], "-per-")
	requests, err := strconv.ParseInt(text, 10, 64)
	if err != nil || requests < 0 || requests >= limit.MaxLimit {
		return 1
	}
	units := min(maxUnitsPerRequest, limit.MaxLimit/(requests+1))
	if rule.Limit != (requests+1)*units-1 {
		return 1
	}
	return units
}
