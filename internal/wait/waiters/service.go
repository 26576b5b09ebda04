// Package waiters answers the requests of callers that wait for limits, and pauses limits. It decides whether a waiter
// may start, has to ask again or must give up, and what it is told. internal/wait/DESIGN.md explains the rules.
package waiters

import (
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/engine"
)

// A Service implements wait.Acquirer for an engine. It is safe for concurrent use.
type Service struct {
	steps     engine.Steps
	open      *OpenRequests
	newID     func() uint64
	pauseRule *algorithm.Rule
}

// New returns a Service that keeps its open requests in open, which the wake-ups of other nodes must reach. It calls
// random for the id of each new waiter.
func New(e *engine.Engine, open *OpenRequests, random func() uint64) *Service {
	return &Service{steps: e.Steps(), open: open, newID: random, pauseRule: newPauseRule()}
}
