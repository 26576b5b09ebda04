package socket

import "sync"

// A Backlog has the bytes that were written to a connection while the kernel had no room for them. A
// goroutine sends them as room becomes available. The backlog lies below TLS, which cannot resume a
// write that has failed halfway.
//
// A Backlog has no bound. Each writer must either check Empty before it writes, or Wait once Len is too large.
type Backlog struct {
	to writer

	mu       sync.Mutex
	emptied  sync.Cond
	bytes    []byte
	size     int   // len(bytes), plus the bytes that the goroutine is writing
	flushing bool  // the goroutine is running
	err      error // why the goroutine failed
}

type writer interface {
	writeSome(p []byte) (written int, err error)
	writeAll(p []byte) (written int, err error)
}

// NeverWait makes writes to c return at once, even if the other side has stopped reading. It must be
// called before c is shared between goroutines. If c cannot write without waiting, NeverWait changes
// nothing and returns nil.
func NeverWait(c Conn) *Backlog {
	if c, ok := c.(interface{ neverWait() *Backlog }); ok {
		return c.neverWait()
	}
	return nil
}

func newBacklog(to writer) *Backlog {
	b := &Backlog{to: to}
	b.emptied.L = &b.mu
	return b
}

// Empty reports whether the kernel has taken everything that was written.
func (b *Backlog) Empty() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !b.flushing && b.err == nil
}

// Len returns an upper bound on the number of bytes that the kernel has not taken yet.
func (b *Backlog) Len() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.size
}

// Wait returns when the kernel has taken everything that was written, or the connection has failed.
func (b *Backlog) Wait() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.flushing {
		b.emptied.Wait()
	}
	return b.err
}

func (b *Backlog) write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err != nil {
		return 0, b.err
	}
	if b.flushing {
		b.bytes = append(b.bytes, p...)
		b.size += len(p)
		return len(p), nil
	}
	written, err := b.to.writeSome(p)
	if err != nil || written == len(p) {
		return written, err
	}
	b.bytes = append(b.bytes, p[written:]...)
	b.size = len(b.bytes)
	b.flushing = true
	go b.flush()
	return len(p), nil
}

func (b *Backlog) flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.bytes) > 0 && b.err == nil {
		bytes := b.bytes
		b.bytes = nil
		b.mu.Unlock()
		_, err := b.to.writeAll(bytes)
		b.mu.Lock()
		b.size -= len(bytes)
		b.err = err
	}
	b.bytes = nil
	b.size = 0
	b.flushing = false
	b.emptied.Broadcast()
}
