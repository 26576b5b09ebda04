package grpclimit

import (
	"context"
	"errors"
	"io"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// limitedStream adds the rate limit headers when the response begins, and notices if the client breaks the stream.
type limitedStream struct {
	grpc.ServerStream
	ctx    context.Context
	call   *call
	broken atomic.Bool
}

func (s *limitedStream) Context() context.Context { return s.ctx }

func (s *limitedStream) SetHeader(md metadata.MD) error {
	return s.ServerStream.SetHeader(s.call.withoutLimitHeaders(md))
}

func (s *limitedStream) SendHeader(md metadata.MD) error {
	s.call.beginResponse()
	return s.ServerStream.SendHeader(s.call.withoutLimitHeaders(md))
}

func (s *limitedStream) SendMsg(m any) error {
	s.call.beginResponse()
	return s.ServerStream.SendMsg(m)
}

func (s *limitedStream) RecvMsg(m any) error {
	err := s.ServerStream.RecvMsg(m)
	if err != nil && !errors.Is(err, io.EOF) {
		s.broken.Store(true)
	}
	return err
}
