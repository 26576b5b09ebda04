package scenario

import (
	"fmt"
	"time"
)

// Overload limits the CPU time of all nodes, measures their peak rate, and offers them multiples of it.
type Overload struct {
	Protocol Protocol
	Percent  int           // of one core, for each node
	InFlight int           // the most checks that clients have in flight at each node
	Times    []int         // multiples of the peak rate, offered one after the other
	For      time.Duration // each of them
}

// Protocol is a way to send checks.
type Protocol string

// GRPC and Envoy are unary calls. Stream is the stream of package client.
const (
	HTTP   Protocol = "http"
	GRPC   Protocol = "grpc"
	Envoy  Protocol = "envoy"
	Stream Protocol = "stream"
)

func (c *compiler) overload(at string, o *overload) *Overload {
	c.made.Throttles = true
	c.made.Overloads = true
	if len(o.Times) == 0 {
		c.wrong(at+".times", "is missing; list multiples of the peak rate, such as [2, 10]")
	}
	for i, times := range o.Times {
		c.number(fmt.Sprintf("%s.times[%d]", at, i), times, 1, 100)
	}
	return &Overload{
		Protocol: Protocol(c.word(at+".protocol", o.Protocol, string(HTTP), string(GRPC), string(Envoy), string(Stream))),
		Percent:  c.number(at+".percent", o.Percent, 1, 100),
		InFlight: c.number(at+".in_flight", o.InFlight, 1, maxConnections),
		Times:    o.Times,
		For:      c.span(at+".for", o.For, 0, maxSpan),
	}
}
