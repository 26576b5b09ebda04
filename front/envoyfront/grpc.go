package envoyfront

import (
	"context"
	"fmt"
	"net/http"
	"unicode/utf8"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/access"
)

// Register has a gRPC server serve s.
func (s *Service) Register(server grpc.ServiceRegistrar) {
	desc := rls.RateLimitService_ServiceDesc
	generated := desc.Methods[0]
	desc.Methods = []grpc.MethodDesc{{
		MethodName: generated.MethodName,
		Handler: func(service any, ctx context.Context, read func(any) error, interceptor grpc.UnaryServerInterceptor) (any, error) {
			decode := func(in any) error { return s.readCall(ctx, read, in.(*rls.RateLimitRequest)) }
			return generated.Handler(service, ctx, decode, interceptor)
		},
	}}
	server.RegisterService(&desc, s)
}

// readCall authenticates the caller before it reads the message, and checks the message's limits
// before it decodes it.
func (s *Service) readCall(ctx context.Context, read func(any) error, in *rls.RateLimitRequest) error {
	if err := s.cfg.Allow(ctx, access.Check); err != nil {
		return grpcError(s.failed(err))
	}
	message := checkedMessage{request: in}
	if err := read(&message); err != nil {
		return err
	}
	if message.overLimit != nil {
		return grpcError(s.failed(front.NewProblem(http.StatusBadRequest, "", message.overLimit.Error())))
	}
	return message.malformed
}

// checkedMessage gets the bytes of a call from any server's protobuf codec, which lets a message with an
// Unmarshal method decode itself. It keeps the errors, because gRPC would report them as internal errors.
type checkedMessage struct {
	request              *rls.RateLimitRequest
	overLimit, malformed error
}

func (m *checkedMessage) ProtoMessage()  {}
func (m *checkedMessage) Reset()         { m.request.Reset() }
func (m *checkedMessage) String() string { return m.request.String() }

func (m *checkedMessage) Unmarshal(message []byte) error {
	m.overLimit = checkCounts(message)
	if m.overLimit == nil {
		m.malformed = unmarshal(message, m.request)
	}
	return nil
}

// unmarshal also takes values that are not UTF-8, which protobuf refuses. Envoy sends a header's bytes as they
// came, and lets the request pass if the call fails: one such byte would free a client of all its limits.
func unmarshal(message []byte, in *rls.RateLimitRequest) error {
	const descriptors, entries, value = 2, 1, 2 // numbers of fields
	if proto.Unmarshal(message, in) == nil {
		return nil
	}
	if err := proto.Unmarshal(escape(message, descriptors, entries, value), in); err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	return nil
}

// escape returns the message with escapeText applied to the texts at this path of fields.
// What cannot be parsed stays as it is.
func escape(message []byte, path ...protowire.Number) (out []byte) {
	if len(path) == 0 {
		return escapeText(message)
	}
	for len(message) > 0 {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			break
		}
		if number == path[0] && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(message)
			inner, _ := protowire.ConsumeBytes(message[tag:])
			out = protowire.AppendBytes(append(out, message[:tag]...), escape(inner, path[1:]...))
		} else {
			out = append(out, message[:size]...)
		}
		message = message[size:]
	}
	return append(out, message...)
}

// escapeText percent-encodes the bytes that are not UTF-8. It leaves all else alone, so that patterns match as before.
func escapeText(text []byte) (out []byte) {
	for len(text) > 0 {
		c, size := utf8.DecodeRune(text)
		if c == utf8.RuneError && size == 1 {
			out = fmt.Appendf(out, "%%%02X", text[0])
		} else {
			out = append(out, text[:size]...)
		}
		text = text[size:]
	}
	return out
}
