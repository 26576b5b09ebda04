package lifecycle

import "strconv"

// State says how far a node is on its way to its end. A node never returns to an earlier state.
//
//	Running ──Drain──▶ Draining ──Stop──▶ Left
//	   └───────────────Stop─────────────▶ Aborted
type State int32

const (
	// Running is the first state. The node starts, waits for its cluster, or serves.
	Running State = iota
	// Draining means that the node hands off its counters. It still answers requests.
	Draining
	// Left means that the node has stopped after it drained.
	Left
	// Aborted means that the node has stopped without draining, as it does when it cannot open a port.
	Aborted
)

// Leaving reports whether the node has begun to drain. It remains true after the node has left.
func (s State) Leaving() bool { return s == Draining || s == Left }

// Stopped reports whether the node no longer answers requests.
func (s State) Stopped() bool { return s == Left || s == Aborted }

// String returns the name of the state in lower case.
func (s State) String() string {
	switch s {
	case Running:
		return "running"
	case Draining:
		return "draining"
	case Left:
		return "left"
	case Aborted:
		return "aborted"
	}
	return "state " + strconv.Itoa(int(s))
}

// afterDrain returns the state that follows s when the node is told to drain.
func (s State) afterDrain() State {
	if s == Running {
		return Draining
	}
	return s
}

// afterStop returns the state that follows s when the node is told to stop.
func (s State) afterStop() State {
	switch s {
	case Running:
		return Aborted
	case Draining:
		return Left
	}
	return s
}
