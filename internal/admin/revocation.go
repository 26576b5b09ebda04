package admin

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
)

// reauthorizeEvery is how often the token of a request in progress is checked again. A listing, a backup or a profile
// can take many minutes.
const reauthorizeEvery = time.Second

// endOnRevocation returns a request whose context ends when its token is removed or loses the role that the request needs.
// Reads and writes that wait for the caller then fail too. Call stop before the handler returns.
func (s *server) endOnRevocation(w http.ResponseWriter, r *http.Request) (_ *http.Request, stop func()) {
	asked := r.Clone(r.Context()) // handlers may change the request
	needed := permissionFor(asked, s.ipv6Prefix)
	ctx, cancel := context.WithCancelCause(r.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		err := s.awaitRevocation(ctx, asked, needed)
		if err == nil {
			return
		}
		cancel(err)
		control := http.NewResponseController(w) // without support for deadlines, only the context ends
		_ = control.SetReadDeadline(time.Now())
		_ = control.SetWriteDeadline(time.Now())
	})
	return r.WithContext(ctx), func() {
		cancel(nil)
		watching.Wait()
	}
}

// awaitRevocation returns why the request is no longer authorized, or nil when ctx ends.
func (s *server) awaitRevocation(ctx context.Context, r *http.Request, needed permission) error {
	for timing.Sleep(ctx, reauthorizeEvery) == nil {
		if err := s.guard.authorize(r, s.guard.identify(r), needed); err != nil {
			return err
		}
	}
	return nil
}
