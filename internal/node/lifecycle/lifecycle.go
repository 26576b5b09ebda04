// Package lifecycle keeps the state of a node, and the list of what to close when the node ends.
//
// A node ends in two stages. Stop ends the parts that decide requests, so that the counters no longer
// change and can be written to disk. Close ends all other parts. The code that opens a part registers
// the function that ends it, so a start that fails halfway closes exactly what it has opened.
package lifecycle

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
)

// Lifecycle is the life cycle of one node. OnStop and OnClose belong to the goroutine that starts the
// node, and must be called before Stop or Close. The other methods are safe for concurrent use.
type Lifecycle struct {
	state      atomic.Int32
	closing    chan struct{}
	background sync.WaitGroup

	stoppers []func(context.Context)
	closers  []func() error
	leave    *once
	stop     *once
	close    *once
}

// New returns a Lifecycle in the state Running.
func New() *Lifecycle {
	return &Lifecycle{closing: make(chan struct{}), leave: newOnce(), stop: newOnce(), close: newOnce()}
}

// State returns the current state.
func (l *Lifecycle) State() State { return State(l.state.Load()) }

// Closing returns a channel that is closed when Close has stopped the node and begins to close its parts.
func (l *Lifecycle) Closing() <-chan struct{} { return l.closing }

// Background counts the node's goroutines. Close does not wait for them by itself, because they have to end before some
// parts are closed and after others. The code that starts them registers that wait with OnClose.
func (l *Lifecycle) Background() *sync.WaitGroup { return &l.background }

// OnStop registers a function for Stop to call. The function must not call Stop or Close.
func (l *Lifecycle) OnStop(f func(context.Context)) { l.stoppers = append(l.stoppers, f) }

// OnClose registers a function for Close to call. The function must not call Close.
func (l *Lifecycle) OnClose(f func() error) { l.closers = append(l.closers, f) }

// Drain moves a running node to Draining. It reports false if the node has already stopped.
func (l *Lifecycle) Drain() bool { return l.advance(State.afterDrain) == Draining }

// Leave calls shutDown, which may call Drain, Stop and Close. Later calls wait for the first call and return the same error.
func (l *Lifecycle) Leave(shutDown func() error) error { return l.leave.do(shutDown) }

// Stop moves the node to Left or Aborted, and then calls the functions given to OnStop, in reverse
// order. Later calls only wait for the first call.
func (l *Lifecycle) Stop(ctx context.Context) {
	l.advance(State.afterStop)
	_ = l.stop.do(func() error {
		for _, f := range slices.Backward(l.stoppers) {
			f(ctx)
		}
		return nil
	})
}

// Close calls Stop, and then the functions given to OnClose, in reverse order. It calls all of them even
// if some fail, and joins their errors. Later calls wait for the first call and return the same error.
func (l *Lifecycle) Close(ctx context.Context) error {
	l.Stop(ctx)
	return l.close.do(func() error {
		close(l.closing)
		var errs []error
		for _, f := range slices.Backward(l.closers) {
			errs = append(errs, f())
		}
		return errors.Join(errs...)
	})
}

// advance applies a transition atomically, and returns the new state.
func (l *Lifecycle) advance(next func(State) State) State {
	for {
		from := l.State()
		to := next(from)
		if l.state.CompareAndSwap(int32(from), int32(to)) {
			return to
		}
	}
}
