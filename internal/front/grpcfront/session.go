package grpcfront

import (
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// A session ends when its client has sent nothing in maxQuiet intervals in a row. They are
	// counted, not measured, so that a node that was paused does not take its clients for dead.
	listenEvery = time.Second
	maxQuiet    = 5
	// handOverTime is how long a node that stops keeps the holds of a stream that has ended. In
	// that time the client takes them to another node, so that their slots are never free.
	handOverTime = 500 * time.Millisecond
)

// sessions finds sessions by their ids.
type sessions struct {
	byID      sync.Map // those that hold something
	streaming sync.Map // those whose stream is open
}

// session has the holds that were taken on one stream. It outlives a stream that breaks: the
// requests may still run, and the client can settle them on its next one.
type session struct {
	id    string // random, so that nobody ends another's holds
	all   *sessions
	heard atomic.Bool // a message has come in this interval

	mu     sync.Mutex
	holds  map[uint64]*limit.Hold // nil: it is not among all, and has no timer
	timer  *time.Timer
	quiet  int
	moving bool // the client takes its holds to another node
}

// open returns the session of a new stream. Call endStream when the stream has ended.
func (all *sessions) open() *session {
	s := &session{id: rand.Text(), all: all}
	all.streaming.Store(s.id, s)
	return s
}

func (s *session) endStream() { s.all.streaming.Delete(s.id) }

// ofOpenStream returns nil if no open stream has a session with this id.
func (all *sessions) ofOpenStream(id string) *session {
	found, _ := all.streaming.Load(id)
	s, _ := found.(*session)
	return s
}

func (s *session) has(number uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.holds[number] != nil
}

func (s *session) keep(number uint64, h *limit.Hold) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.holds == nil {
		s.holds, s.quiet, s.timer = map[uint64]*limit.Hold{}, 0, time.AfterFunc(listenEvery, s.listen)
		s.all.byID.Store(s.id, s)
	}
	s.holds[number].Settle(limit.AsHeld) // if two calls with one number were under way together
	s.holds[number] = h
}

// settle ends a hold of this session, or of the one that is named.
func (s *session) settle(call *wire.Settle) error {
	if call.Session != "" && call.Session != s.id {
		other, ok := s.all.byID.Load(call.Session)
		if !ok {
			return requests.ErrNoHold
		}
		s = other.(*session)
	}
	s.mu.Lock()
	h := s.holds[call.Number]
	delete(s.holds, call.Number)
	s.mu.Unlock()
	if h == nil {
		return requests.ErrNoHold
	}
	h.Settle(call.Cost)
	return nil
}

// listen is called at the end of each interval.
func (s *session) listen() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.quiet++; s.heard.Swap(false) {
		s.quiet = 0
	}
	if s.moving || s.quiet >= maxQuiet || len(s.holds) == 0 {
		s.end()
	} else {
		s.timer.Reset(listenEvery)
	}
}

// end settles what is left. It costs what it holds, for nobody has said that it was less,
// unless another node is going to be told its true cost. s.mu is held.
func (s *session) end() {
	cost := int64(limit.AsHeld)
	if s.moving {
		cost = 0
	}
	for _, h := range s.holds {
		h.Settle(cost)
	}
	s.holds = nil
	s.timer.Stop()
	s.all.byID.Delete(s.id)
}

// handOver is for a stream that has ended after a goaway.
func (s *session) handOver() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.holds) > 0 {
		s.moving = true
		s.timer.Reset(handOverTime)
	}
}

// end ends all sessions of a server that has no streams any more. It first waits for those
// that are handed over, unless ctx ends.
func (all *sessions) end(ctx context.Context) {
	moving := false
	all.each(func(s *session) { moving = moving || s.moving })
	if moving {
		_ = timing.Sleep(ctx, handOverTime)
	}
	all.each((*session).end)
}

// each calls visit under the lock of each session.
func (all *sessions) each(visit func(*session)) {
	for _, value := range all.byID.Range {
		s := value.(*session)
		s.mu.Lock()
		visit(s)
		s.mu.Unlock()
	}
}
