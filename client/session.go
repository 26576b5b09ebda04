package client

import (
	"sync/atomic"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
)

// Times are counted in ticks, not measured, so that a client that was paused does not take
// its nodes for dead.
const (
	tick        = 100 * time.Millisecond
	signEvery   = int(time.Second / tick) // between signs of life
	silentAfter = int(2 * time.Second / tick)
)

// session is one stream, as the place where a node keeps holds. The node ends them 5 to 6
// seconds after the stream's last message.
type session struct {
	node  *node
	id    string
	heard atomic.Bool  // a message has come since the last tick
	over  atomic.Bool  // the stream has ended, or its node has said goodbye
	quiet atomic.Int32 // ticks for which it has had tickets, and no message

	// Guarded by holds.mu.
	tickets  int
	unsigned int // ticks since the last sign of life
}

func newSession(n *node, header metadata.MD) *session {
	s := &session{node: n}
	if id := header.Get(wire.SessionHeader); len(id) > 0 {
		s.id = id[0]
	}
	return s
}

func (s *session) hear() {
	s.heard.Store(true)
	s.quiet.Store(0)
}

// tick says whether a sign of life is due. Its reply is one of the node. holds.mu is held.
func (s *session) tick() (sign bool) {
	if s.over.Load() || s.tickets == 0 {
		return false
	}
	if !s.heard.Swap(false) {
		s.quiet.Add(1)
	}
	s.unsigned = (s.unsigned + 1) % signEvery
	return s.unsigned == 0
}

func (s *session) silent() bool { return int(s.quiet.Load()) >= silentAfter }

// lost says whether its holds have to go to another node.
func (s *session) lost() bool { return s.over.Load() || s.silent() }

// takesHolds says whether the node is a good place for a new hold.
func (n *node) takesHolds() bool {
	s := n.session.Load()
	return s != nil && !s.lost() && n.answers()
}

// settle puts a settle into the open frame, before all later calls. It does not wait: the
// answer comes to the inbox, with the number of the hold as its index.
func (n *node) settle(s *wire.Settle, deadline int64, to *batch.Inbox) error {
	e := n.calls.Enter(deadline)
	defer e.Leave()
	if err := e.Reserve(1, s.MaxSize()); err != nil {
		return err
	}
	e.Add(to, int(s.Number), wire.AppendSettleCall(e.Bytes(), s))
	return nil
}
