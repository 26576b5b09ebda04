// Package grpcfront is internal machinery that serves checks over gRPC. It implements the service
// ringlimit.v1.RateLimiter of api/ringlimit/v1, with grpc.health.v1 and reflection.
//
// A call on a stream takes these steps:
//
//  1. stream.read parses a frame, which is a message with many calls, and queues it (stream.go).
//  2. frame.decideChecks decides all checks of the frame on a worker (frame.go, workers.go).
//  3. replies.add writes each verdict into the next frame of replies (replies.go).
//  4. replies.send sends that frame, on the goroutine that added the last reply.
//
// A call that has to wait, for example for its owner, does not delay the calls of other frames,
// because its frame occupies only one of many workers. Each refund gets its own worker, and so does
// each call that may hold quota (streamholds.go). The stream's session keeps those holds for as long
// as the client sends heartbeats (session.go).
package grpcfront

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"google.golang.org/grpc"
	_ "google.golang.org/grpc/encoding/gzip" // clients may compress; the limit on sizes applies to the decompressed messages
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	ringlimitv1 "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/internal/transport/grpcguard"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
)

// Config configures [New]. Only Checker is required.
type Config struct {
	// Checker must enforce its own deadline, because calls that were read from a stream are decided
	// even if the stream breaks.
	Checker backend.Node
	// Access controls who may call. If it is nil, everyone may. It does not apply to health checks.
	// A stream ends within two seconds if its token is removed, or gains or loses the permission to check or refund.
	Access *access.Gate
	// Ready returns an error if new streams must be rejected. If it is nil, they are always accepted.
	Ready func() error
	// Number is the node's own number, as in Verdict.Owner (see package ring). It is sent to clients
	// unless it is 0.
	Number uint32
	// Network maps an IP address to the network that counts as one client. If it is nil, each address
	// is a separate client.
	Network func(netip.Addr) netip.Addr
	// TLS, if not nil, makes the server accept only TLS connections.
	TLS *tls.Config
	// Inspect, if not nil, gets the first bytes of each connection, or the error of its TLS handshake. Use it to
	// notice misconfigured callers. It may answer the caller and close the connection.
	Inspect func(c net.Conn, first []byte, err error)
	// Now returns the current time. If it is nil, time.Now is used.
	Now func() time.Time
	// Logger receives errors that clients do not see. If it is nil, nothing is logged.
	Logger *slog.Logger
	// Options are applied after the server's own options, for example credentials or stats handlers.
	Options []grpc.ServerOption

	// OmitsWaiting leaves out the service Waiting.
	OmitsWaiting bool
	// HealthNames are additional service names under which the server reports its health; see
	// [Server.RegisterService].
	HealthNames []string
	// MaxAge is the time after which a client is asked to reconnect, so that clients spread to new
	// nodes. MaxAgeGrace is how long its calls may continue after that. If MaxAge is 0, clients are
	// never asked to reconnect, but idle connections are closed.
	MaxAge, MaxAgeGrace time.Duration
}

func (c Config) withDefaults() Config {
	if c.Ready == nil {
		c.Ready = func() error { return nil }
	}
	if c.Network == nil {
		c.Network = func(a netip.Addr) netip.Addr { return a }
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	c.Logger = logqueue.WrapUnflushed(c.Logger)
	return c
}

// Limits on what a client may occupy.
const (
	headerTimeout  = 5 * time.Second
	idleTimeout    = 2 * time.Minute // for a connection without calls
	maxHeaderBytes = 64 << 10
	maxConcurrent  = 1000             // calls of one connection; a stream is one
	pingAfter      = 30 * time.Second // time without any message of the client
	pingTimeout    = 5 * time.Second
	// Clients may ping every 5 s. They are disconnected after three pings at shorter intervals than
	// this one, because pings that are sent regularly may arrive irregularly.
	minPings   = time.Second
	watchGrace = time.Second // for clients that watch the health to read their last message
	// Fixed flow-control windows, large enough never to fill. With dynamic ones gRPC would send a
	// probe for each message.
	window = 1 << 20
	// Goroutines for calls, so that not every call has to grow a new stack. If long streams
	// keep all of them busy, a call gets a goroutine of its own. A quarter or four times as many
	// change nothing, nor do shared write buffers and buffers of other sizes.
	callWorkers = 64
)

func (c *Config) options() []grpc.ServerOption {
	alive := keepalive.ServerParameters{MaxConnectionAge: c.MaxAge, MaxConnectionAgeGrace: c.MaxAgeGrace, Time: pingAfter, Timeout: pingTimeout}
	if c.MaxAge == 0 {
		alive.MaxConnectionIdle = idleTimeout
	}
	return append([]grpc.ServerOption{
		grpc.ForceServerCodecV2(dataconn.Codec(wire.Codec())),
		grpc.ConnectionTimeout(headerTimeout),
		grpc.MaxRecvMsgSize(wire.MaxBatchBytes),
		grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.MaxConcurrentStreams(maxConcurrent),
		grpc.KeepaliveParams(alive),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: minPings, PermitWithoutStream: true}),
		grpc.StaticStreamWindowSize(window),
		grpc.StaticConnWindowSize(window),
		grpc.WaitForHandlers(true), // so that what the handlers use can be freed after Stop
		grpc.NumStreamWorkers(callWorkers),
	}, c.Options...)
}

// Server is the gRPC server. Create one with [New].
type Server struct {
	cfg       Config
	grpc      *grpc.Server
	guarded   grpc.ServiceRegistrar // adds services to grpc
	dataConns *dataconn.Acceptor
	health    *health.Server
	calls     activeCalls
	sessions  sessions

	frames    framePool
	batchPool sync.Pool // of *batch
}

// New returns a server that is not listening yet and whose health is NOT_SERVING. New starts
// goroutines, so the server must be stopped even if it never serves.
func New(cfg Config) *Server {
	cfg = cfg.withDefaults()
	dataConns := dataconn.NewAcceptor(dataconn.AcceptorConfig{
		Bounds:  dataconn.Bounds{Longest: wire.MaxBatchBytes, Ahead: replyBytes},
		TLS:     cfg.TLS,
		Inspect: cfg.Inspect,
	})
	s := &Server{cfg: cfg, dataConns: dataConns, health: health.NewServer()}
	s.grpc = grpc.NewServer(append([]grpc.ServerOption{grpc.Creds(dataConns)}, s.cfg.options()...)...)
	s.guarded = grpcguard.New(s.grpc, grpcguard.Config{Codec: dataconn.Codec(wire.Codec()), MaxBytes: wire.MaxBatchBytes})
	s.registerServices()
	public := publicServices{grpcguard.Public(s.grpc), s.grpc}
	healthpb.RegisterHealthServer(public, s.health)
	reflection.Register(public)
	s.SetReady(false) // the library's default is SERVING
	return s
}

// publicServices registers the services that need no token, and lists all services for reflection.
type publicServices struct {
	grpc.ServiceRegistrar
	reflection.ServiceInfoProvider
}

// SetReady sets the health status of the server and the service, which tells clients whether to send
// requests to this node. The server answers requests regardless of that status.
func (s *Server) SetReady(ready bool) {
	status := healthpb.HealthCheckResponse_NOT_SERVING
	if ready {
		status = healthpb.HealthCheckResponse_SERVING
	}
	for _, name := range append([]string{"", serviceName, usageName, holdsName, resetsName, waitingName}, s.cfg.HealthNames...) {
		s.health.SetServingStatus(name, status)
	}
}

// DismissStreams asks the clients of all open streams to end them, and to take their holds to another node. The
// server answers a stream until its client ends it. Make Config.Ready fail first, so that the clients do not come back.
func (s *Server) DismissStreams() { s.calls.sendGoaway() }

// RegisterService adds a service. Call it before Serve. The service must call Allow itself before it
// reads a message. It must answer within one second, which is how long Stop waits for its calls.
func (s *Server) RegisterService(desc *grpc.ServiceDesc, impl any) {
	s.guarded.RegisterService(desc, impl)
}

// Serve accepts connections on l until Stop is called, and then returns nil. It closes l.
func (s *Server) Serve(l net.Listener) error {
	if err := s.grpc.Serve(l); !errors.Is(err, grpc.ErrServerStopped) {
		return err
	}
	return nil
}

// Stop sends a goaway on all streams, answers the calls that were already read, and returns when every
// goroutine has exited. It disconnects clients that watch the health status, because they would never
// leave by themselves. When ctx ends, it disconnects all other clients. The holds of streams end last,
// after their clients have had time to move them to other nodes.
func (s *Server) Stop(ctx context.Context) {
	defer s.sessions.end(ctx)
	s.health.Shutdown()
	s.calls.beginStop()
	ctx, cut := context.WithCancel(ctx)
	var ending sync.WaitGroup
	ending.Go(func() {
		s.calls.waitIdle(ctx)
		cut()
	})
	ending.Go(func() {
		<-ctx.Done()
		s.grpc.Stop()
	})
	s.grpc.GracefulStop()
	cut()
	ending.Wait()
}

const (
	serviceName = "ringlimit.v1.RateLimiter"
	holdsName   = "ringlimit.v1.Holds"
	resetsName  = "ringlimit.v1.Resets"
	usageName   = "ringlimit.v1.Usage"
	waitingName = "ringlimit.v1.Waiting"
)

func (s *Server) registerServices() {
	checkStream := grpc.StreamDesc{
		StreamName:    "CheckStream",
		Handler:       func(_ any, stream grpc.ServerStream) error { return s.checkStream(stream) },
		ServerStreams: true,
		ClientStreams: true,
	}
	s.register(serviceName, []unaryMethod{
		{"Check", access.Check, s.check},
		{"CheckBatch", access.Check, s.checkBatch},
		{"Refund", access.Refund, s.refund},
	}, checkStream)
	s.register(holdsName, []unaryMethod{
		{"Reserve", access.Check, s.reserve},
		{"Settle", access.Check, s.settle},
		{"Renew", access.Check, s.renew},
	})
	s.register(resetsName, []unaryMethod{{"Reset", access.Refund, s.reset}})
	s.register(usageName, []unaryMethod{{"GetUsage", access.Check, s.usage}})
	if !s.cfg.OmitsWaiting {
		// On a stream, an open request would make the node look silent, and its caller could not cancel it.
		s.register(waitingName, []unaryMethod{
			{"Acquire", access.Check, s.acquire},
			{"Pause", access.Check, s.pause},
		})
	}
}

// register adds a service like the generated code, but leaves the messages encoded. See package wire.
func (s *Server) register(service string, methods []unaryMethod, streams ...grpc.StreamDesc) {
	desc := &grpc.ServiceDesc{
		ServiceName: service,
		HandlerType: (*any)(nil),
		Streams:     streams,
		Metadata:    ringlimitv1.File_ringlimit_v1_ratelimiter_proto.Path(),
	}
	for _, m := range methods {
		desc.Methods = append(desc.Methods, s.unary(service, m))
	}
	s.guarded.RegisterService(desc, s)
}

// unaryMethod answers one encoded message with another.
type unaryMethod struct {
	name   string
	needed access.Right
	answer func(ctx context.Context, ask string) (wire.Final, error)
}

func (s *Server) unary(service string, m unaryMethod) grpc.MethodDesc {
	answer := func(ctx context.Context, ask any) (any, error) {
		if deadline, ok := ctx.Deadline(); ok {
			ctx = admission.AnswerBy(ctx, deadline)
		}
		s.calls.begin()
		defer s.calls.end()
		if ctx.Err() != nil { // while the message was received: the client has given up
			return nil, s.status(ctx.Err())
		}
		out, err := m.answer(ctx, string(*ask.(*wire.In)))
		if err != nil {
			return nil, s.status(err)
		}
		return &out, nil
	}
	info := &grpc.UnaryServerInfo{Server: s, FullMethod: "/" + service + "/" + m.name}
	return grpc.MethodDesc{
		MethodName: m.name,
		Handler: func(_ any, ctx context.Context, read func(any) error, interceptor grpc.UnaryServerInterceptor) (any, error) {
			admission.GrowStack()
			if err := s.Allow(ctx, m.needed); err != nil {
				return nil, s.status(err)
			}
			var ask wire.In
			if err := read(&ask); err != nil {
				return nil, err
			}
			if interceptor == nil {
				return answer(ctx, &ask)
			}
			return interceptor(ctx, &ask, info, answer)
		},
	}
}
