package envoyfront

import (
	"context"
	"net/http"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
)

// Register registers s with a gRPC server.
func (s *Service) Register(server grpc.ServiceRegistrar) {
	desc := rls.RateLimitService_ServiceDesc
	generated := desc.Methods[0]
	desc.Methods = []grpc.MethodDesc{{
		MethodName: generated.MethodName,
		Handler: func(service any, ctx context.Context, read func(any) error, interceptor grpc.UnaryServerInterceptor) (any, error) {
			admission.GrowStack()
			if err := s.cfg.Allow(ctx, access.Check); err != nil { // before the message is read
				return s.refuseCaller(err), nil
			}
			decode := func(in any) error { return s.readCall(read, in.(*rls.RateLimitRequest)) }
			return generated.Handler(service, ctx, decode, interceptor)
		},
	}}
	server.RegisterService(&desc, s)
}

// refuseCaller answers a caller that may not check. After an error, Envoy would fail open for as long as its token is wrong.
func (s *Service) refuseCaller(err error) *rls.RateLimitResponse {
	_ = s.failed(err) // only counted and logged
	if s.cfg.Shadow {
		return &rls.RateLimitResponse{OverallCode: rls.RateLimitResponse_OK}
	}
	return &rls.RateLimitResponse{OverallCode: rls.RateLimitResponse_OVER_LIMIT}
}

// readCall checks the message's limits before it decodes it.
func (s *Service) readCall(read func(any) error, in *rls.RateLimitRequest) error {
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
	path := []protowire.Number{descriptors, entries, value}
	escaped := make([]byte, 0, escapedSize(message, path))
	escaped = appendEscaped(escaped, message, path)
	if err := proto.Unmarshal(escaped, in); err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	return nil
}
