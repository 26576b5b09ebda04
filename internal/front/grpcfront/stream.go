package grpcfront

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// stream serves one CheckStream.
type stream struct {
	server  *Server
	ctx     context.Context // for the checks; it does not end with the stream
	workers *workers
	replies *replies
	session *session
	permit  *permit
}

// checkStream serves a stream. Its messages travel by a data connection if the client asks for one.
func (s *Server) checkStream(in grpc.ServerStream) error {
	// The token comes first, so that a client learns of a wrong token from any node that it reaches.
	permit, err := s.authorizeStream(in.Context())
	if err != nil {
		return s.status(err)
	}
	defer permit.release()
	if err := s.cfg.Ready(); err != nil {
		return s.status(front.NewProblem(http.StatusServiceUnavailable, "", "the node is not accepting new streams: "+err.Error()))
	}
	s.calls.begin()
	defer s.calls.end()
	session := s.sessions.open()
	defer session.endStream()
	return s.dataConns.Serve(in, s.header(session), func(m dataconn.Messages) error {
		err := s.serve(in.Context(), m, session, permit)
		if _, ok := m.(*dataconn.Conn); ok && !errors.Is(err, dataconn.ErrClosed) { // the client does not always get this error
			s.cfg.Logger.Warn("a client's data connection was closed because of an error", "error", err)
		}
		return err
	})
}

func (s *Server) serve(ctx context.Context, m dataconn.Messages, session *session, permit *permit) error {
	st := &stream{
		server: s, ctx: context.WithoutCancel(ctx), replies: newReplies(m, s.cfg.Now),
		session: session, permit: permit,
	}
	st.workers = newWorkers()
	if s.calls.register(st) {
		st.replies.sendGoaway()
	}
	defer s.calls.unregister(st)
	defer context.AfterFunc(permit.outdated, st.replies.sendGoaway)()
	return st.run(m)
}

func (s *Server) header(session *session) metadata.MD {
	header := metadata.Pairs(wire.ProtocolHeader, "1")
	if s.cfg.Number != 0 {
		header.Set(wire.NodeHeader, strconv.FormatUint(uint64(s.cfg.Number), 10))
	}
	header.Set(wire.SessionHeader, session.id)
	return header
}

// run reads frames until the stream ends, and answers them. If the stream breaks, frames
// that no worker has begun are dropped. So they are when a data connection ends: clients end
// one when nobody waits for an answer.
func (s *stream) run(m dataconn.Messages) error {
	err := m.Receive(func(message []byte) error { return s.read(string(message)) })
	if err == io.EOF {
		err = nil
	}
	s.workers.end(err == nil)
	if toldGoaway := s.replies.close(); toldGoaway {
		s.session.handOver()
	}
	return err
}

// read parses a frame. Its calls refer to text.
func (s *stream) read(text string) error {
	if err := s.permit.err(); err != nil {
		return err
	}
	s.session.heard.Store(true)
	f := s.server.frames.get(s)
	if err := f.parse(text); err != nil {
		return s.server.status(err)
	}
	if err := s.enqueue(f); err != nil {
		return err
	}
	if len(text) > largeFrameBytes {
		s.replies.awaitAll()
	}
	return nil
}

// largeFrameBytes is the size above which a frame is answered before the next one is read. The turn
// of a large compressed message ends with the next read (see package grpcguard), and must cover its use.
const largeFrameBytes = 1 << 20

// enqueue queues the calls of a frame, once there is room for their replies.
func (s *stream) enqueue(f *frame) error {
	if !s.replies.reserve(f.calls) {
		return errStreamBroken
	}
	f.settleAll()
	s.workers.add(f)
	s.replies.acknowledge()
	return nil
}

// errStreamBroken ends a stream on which replies cannot be sent.
var errStreamBroken = status.Error(codes.Unavailable, "the stream is broken")

// readCheck refuses explanations, because one call could make a frame large.
func (s *stream) readCheck(body string, c *wire.Check) error {
	err := s.server.readCheck(body, c)
	if err == nil && c.Explain {
		err = &limit.InputError{Field: "explain", Problem: "is not supported on a stream; use Check"}
	}
	return err
}
