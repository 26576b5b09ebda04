package spoefront

import (
	"context"
	"maps"
	"slices"
	"sync"
)

// sessions is the set of connections that have sent a hello and are not health checks.
type sessions struct {
	mu    sync.Mutex
	conns map[*conn]struct{}
}

func (s *sessions) add(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns == nil {
		s.conns = map[*conn]struct{}{}
	}
	s.conns[c] = struct{}{}
}

func (s *sessions) remove(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

// dismiss tells the current sessions to end, and returns them.
func (s *sessions) dismiss() []*conn {
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, c := range conns {
		c.dismiss()
	}
	return conns
}

// drain dismisses the current sessions, and waits until they are closed or ctx ends.
//
// A health check must not fail before then. With "on-marked-down shutdown-sessions", HAProxy would cut the sessions
// and report their requests as it does after a crash, so they would pass without a verdict.
func (s *sessions) drain(ctx context.Context) {
	for _, c := range s.dismiss() {
		select {
		case <-c.closed:
		case <-ctx.Done():
			return
		}
	}
}
