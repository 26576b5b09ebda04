package transferrpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Sender sends messages to one peer, as long as there is a connection.
type Sender struct {
	log *slog.Logger
	// A hand-over has a stream of its own: it takes long, and must hold up neither
	// replication, for which replies wait, nor signs of life.
	handover, other *queue
	shortcut        shortcutWriter
}

// NewSender makes a Sender that keeps a few messages until its first connection.
func NewSender(log *slog.Logger) *Sender {
	return &Sender{log: log, handover: newQueue(), other: newQueue()}
}

// Send never blocks. The message may be lost; see queue.
func (s *Sender) Send(m transfer.Message) {
	if takesShortcut(m) && s.shortcut.post(m) {
		return
	}
	switch unwrap(m).(type) {
	case *transfer.Acquire, *transfer.AcquireReply:
		s.handover.add(m)
	default:
		s.other.add(m)
	}
}

// Discard drops what waits, and what comes until the next Run: the peer is out of reach. It is
// not called during a Run.
func (s *Sender) Discard() {
	s.handover.reset(0)
	s.other.reset(0)
}

// Run sends on a connection until ctx ends, or the peer has said that it goes away and has
// received what waited. A stream that ends by itself is replaced until renew ends.
func (s *Sender) Run(ctx, renew context.Context, cc grpc.ClientConnInterface) {
	var streams sync.WaitGroup
	streams.Go(func() { s.run(ctx, renew, cc, s.handover) })
	streams.Go(func() { s.run(ctx, renew, cc, s.other) })
	streams.Wait()
}

const (
	// spacing lies between the beginnings of two streams, at least: a peer may end each
	// one at once.
	spacing = 20 * time.Millisecond
	// firstPause is after each stream. If the connection has ended, renew ends meanwhile.
	firstPause = 2 * time.Millisecond
)

func (s *Sender) run(ctx, renew context.Context, cc grpc.ClientConnInterface, q *queue) {
	for told := ""; ; {
		began := time.Now()
		q.allow(maxWaiting)
		err := s.stream(ctx, cc, q)
		if err == errGoaway {
			return
		}
		q.reset(fewWaiting)
		select {
		case <-time.After(max(firstPause, spacing-time.Since(began))):
		case <-renew.Done():
			return
		}
		if reason := err.Error(); reason != told {
			told = reason
			s.log.Warn("a stream of transfer messages to a peer ended", "error", err)
		}
	}
}

var errGoaway = errors.New("the peer is shutting down")

// stream sends the messages of a queue on one stream, and returns why it ended.
func (s *Sender) stream(ctx context.Context, cc grpc.ClientConnInterface, q *queue) error {
	// gRPC keeps the sent messages for a retry until the peer answers, and the peer answers only when it stops.
	stream, err := peerpb.NewPeerClient(cc).Transfer(ctx, grpc.MaxRetryRPCBufferSize(0))
	if err != nil {
		return err
	}
	r := &receiver{goaway: make(chan struct{}), ended: make(chan struct{})}
	go r.listen(stream)
	err = s.send(stream, q, r)
	_ = stream.CloseSend() // never fails
	<-r.ended              // the peer has received what was sent, or never will
	return cmp.Or(err, r.err)
}

// send returns when the stream has ended, or the peer goes away and was sent what waited.
// Its error says that no more messages can be encoded for the stream.
func (s *Sender) send(stream client, q *queue, r *receiver) error {
	e := newEncoder()
	for {
		select {
		case m := <-q.messages:
			if err := s.sendOne(stream, e, q.taken(m)); err != nil {
				return err
			}
		case <-r.goaway:
			q.allow(0)
			for range len(q.messages) {
				if err := s.sendOne(stream, e, q.taken(<-q.messages)); err != nil {
					return err
				}
			}
			return nil
		case <-r.ended:
			return nil
		}
	}
}

func (s *Sender) sendOne(stream client, e *encoder, m transfer.Message) error {
	out, err := e.encode(m)
	switch {
	case err == errTooLarge:
		s.log.Error("a message to a peer is too large to be sent", "message", fmt.Sprintf("%T", m), "error", err)
		return nil
	case err != nil:
		return err
	}
	_ = stream.Send(out) // fails only with the stream; r.err tells why
	return nil
}

type client = grpc.BidiStreamingClient[peerpb.TransferMessage, peerpb.Goaway]

// receiver is the peer at the other end of a stream, which says at most that it goes away.
type receiver struct {
	goaway, ended chan struct{} // closed then
	err           error         // why the stream has ended; errGoaway after a goaway
}

func (r *receiver) listen(stream client) {
	defer close(r.ended)
	if _, r.err = stream.Recv(); r.err != nil {
		return
	}
	close(r.goaway)
	for r.err == nil {
		_, r.err = stream.Recv()
	}
	if r.err == io.EOF {
		r.err = errGoaway
	}
}
