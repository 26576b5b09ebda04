package main

// A worker gets its setup as JSON in its last argument. It then reads an order from each line of its standard input, carries
// out all orders at the same time, and prints a line for each event. It exits at the end of its input, or if an order fails.

// A setup describes a worker's group of limits.
type setup struct {
	Servers string `json:"servers"` // separated by commas
	Key     string `json:"key"`

	// Slots is the number of calls at once. The group also has a sliding window for Tokens, and a leaky bucket for Requests.
	// Without Slots, the group is only a token bucket for Tokens.
	Slots    int64 `json:"slots"`
	Tokens   int64 `json:"tokens"`   // per minute
	Requests int64 `json:"requests"` // per minute
}

// An order is a call, which waits for the group and then lasts Millis. With IsPause, it pauses the group for Millis.
type order struct {
	ID       int   `json:"id"`
	Millis   int64 `json:"millis"`
	Cost     int64 `json:"cost"`
	Priority int   `json:"priority"`
	IsPause  bool  `json:"isPause"`
}

// The line for an event has its name, the order's ID or 0, and the Unix time in milliseconds.
const (
	ready     = "ready"
	started   = "started"   // the call has its hold, or the worker is about to pause
	ended     = "ended"     // the call is about to settle, or the pause has been confirmed
	requested = "requested" // Bottleneck has asked Redis to queue or start a job
)
