package history

import (
	"slices"
	"time"
)

// Request is a check with the decision of each rule that applied to it. Only scenarios with an audit keep requests,
// because they take much more memory than records.
type Request struct {
	Record               // its Key and Source are those of the most restrictive rule
	Decisions []Decision // one for each key that the request counts toward
}

// Decision is what one rule decided. The zero values are for a rule that the answer did not mention.
type Decision struct {
	Key        uint32
	Denied     bool
	Reason     string // as in the HTTP API; a denial without a reason means that the key is over its limit
	RetryAfter time.Duration
}

// AddRequest appends a request. It does not append the request's record.
func (h *History) AddRequest(r Request) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.requests = append(h.requests, r)
}

// Requests lists the requests that have ended so far. It may be called at any time.
func (h *History) Requests() []Request {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.requests)
}
