package client

import (
	"context"
	"time"
)

// stray is a settle on its way to another node than the next reserve of its key, as that of a
// key's first hold may be. If the reserve overtook it, the caller would be refused for its own
// last request.
type stray struct {
	key      string
	answered chan struct{}
}

// strayTime is how long a reserve waits for a stray, whose node may hang.
const strayTime = 20 * time.Millisecond

// beginStray is for a ticket whose settle is sent. hs.mu is held.
func (hs *holds) beginStray(t *ticket, key string) {
	t.stray = &stray{key, make(chan struct{})}
	hs.strays.Store(key, t.stray)
}

// endStray does nothing if t has none. hs.mu is held.
func (hs *holds) endStray(t *ticket) {
	if t.stray != nil {
		hs.strays.CompareAndDelete(t.stray.key, t.stray)
		close(t.stray.answered)
		t.stray = nil
	}
}

// awaitStray waits for the key's latest stray, if it has one. Its error is that of ctx.
func (hs *holds) awaitStray(ctx context.Context, key string) error {
	if s, ok := hs.strays.Load(key); ok {
		select {
		case <-s.(*stray).answered:
		case <-time.After(strayTime):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
