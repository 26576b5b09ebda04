package lifecycle

import "sync/atomic"

// once is like sync.Once, but it keeps an error, and later callers wait on a channel. A goroutine that
// waits for a sync.Once keeps the virtual time of a test from advancing.
type once struct {
	begun atomic.Bool
	done  chan struct{}
	err   error
}

func newOnce() *once { return &once{done: make(chan struct{})} }

// do calls f if this is the first call. All calls wait for that f and return its error.
func (o *once) do(f func() error) error {
	if o.begun.Swap(true) {
		<-o.done
		return o.err
	}
	defer close(o.done)
	o.err = f()
	return o.err
}
