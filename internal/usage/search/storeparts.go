package search

import (
	"strings"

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
