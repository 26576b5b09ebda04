package spoefront

import (
	"fmt"
	"net/http"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/ringlimit/ringlimit/front"
)

// Limits on what all connections together may occupy. A connection is a stranger until it has sent a message that it is
// authorized to send. The token is inside that message, so a stranger's frames have to be read, but they have their own
// budget, and cannot take memory from HAProxy's established connections.
const (
	maxStrangers = 1024
	// smallFrame is the size up to which a frame needs no memory from a budget. It is HAProxy's default tune.bufsize.
	smallFrame      = 16 << 10
	strangersBytes  = 16 << 20
	authorizedBytes = 64 << 20
)

var (
	errCrowded = &ending{codeNormal, fmt.Sprintf("more than %d connections have not sent an authorized message; closing the oldest", maxStrangers)}
	// errNoMemory refuses the request. If it were left undecided, large headers would be a way around the limits.
	errNoMemory = front.NewProblem(http.StatusServiceUnavailable, "",
		fmt.Sprintf("too many requests with more than %d bytes of headers are in progress", smallFrame))
)

// reservation is memory taken from a budget. The zero value is none.
type reservation struct {
	budget *semaphore.Weighted
	bytes  int64
}

func reserve(budget *semaphore.Weighted, bytes int) (reservation, bool) {
	if !budget.TryAcquire(int64(bytes)) {
		return reservation{}, false
	}
	return reservation{budget, int64(bytes)}, true
}

func (r reservation) release() {
	if r.budget != nil {
		r.budget.Release(r.bytes)
	}
}

// strangers lists the connections that have not sent an authorized message, oldest first.
type strangers struct {
	mu    sync.Mutex
	conns []*conn
}

// add makes room by evicting the oldest connection. Refusing the newest would let silent connections lock HAProxy out.
func (s *strangers) add(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) == maxStrangers {
		s.conns[0].evict()
		s.conns = slices.Delete(s.conns, 0, 1)
	}
	s.conns = append(s.conns, c)
}

func (s *strangers) remove(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.conns, c)
	if i >= 0 {
		s.conns = slices.Delete(s.conns, i, i+1)
	}
}
