package region

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/lease/leaserpc"
	"github.com/ringlimit/ringlimit/internal/transport/grpcguard"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
)

// connectionAge is how long a connection lasts. After that its certificate is looked at again, and TLS has a new key.
const connectionAge = 15 * time.Minute

// maxMessage is the size of the largest message between regions.
const maxMessage = 4 << 20

// codec refuses a message with too many requests or replies before it decodes the message.
func codec() encoding.CodecV2 {
	maxEntries := func(protoreflect.FieldDescriptor) int { return borrow.MaxRequests }
	return grpcguard.Counts(maxEntries).Codec()
}

// Serve answers other regions on l until ctx ends. It closes l.
func (r *Regions) Serve(ctx context.Context, l net.Listener) error {
	s := grpc.NewServer(
		grpc.ForceServerCodecV2(codec()),
		grpc.MaxRecvMsgSize(maxMessage),
		grpc.Creds(credentials.NewTLS(r.serverTLS())),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionIdle: time.Minute, MaxConnectionAge: connectionAge, MaxConnectionAgeGrace: callTime}),
		grpc.ConnectionTimeout(callTime), grpc.MaxConcurrentStreams(256), grpc.MaxHeaderListSize(8<<10), grpc.WaitForHandlers(true),
	)
	admit := func(ctx context.Context) error {
		_, err := caller(ctx)
		return err
	}
	guarded := grpcguard.New(s, grpcguard.Config{Codec: codec(), MaxBytes: maxMessage, Admit: admit})
	peerpb.RegisterRegionServer(guarded, server{regions: r})
	stopped := make(chan struct{})
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { s.Stop(); close(stopped) })
	err := s.Serve(l)
	cancel()
	if <-stopped; errors.Is(err, grpc.ErrServerStopped) {
		return nil
	}
	return err
}

func (r *Regions) serverTLS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			own, _ := r.cfg.Certificates()
			return own, nil
		},
		ClientAuth: tls.RequireAnyClientCert,
		VerifyConnection: func(state tls.ConnectionState) error {
			_, authorities := r.cfg.Certificates()
			return trust.Verify(state.PeerCertificates, authorities, "") // each call says which name it has to have
		},
		SessionTicketsDisabled: true,
	}
}

type server struct {
	peerpb.UnimplementedRegionServer
	regions *Regions
}

// caller returns the region that calls.
func caller(ctx context.Context) (string, error) {
	names := metadata.ValueFromIncomingContext(ctx, regionKey)
	from, _ := peer.FromContext(ctx)
	shown := from.AuthInfo.(credentials.TLSInfo).State.PeerCertificates[0]
	if len(names) != 1 || shown.VerifyHostname(names[0]) != nil {
		return "", status.Errorf(codes.Unauthenticated, "the caller's certificate is for %.64q, not for its region %.64q", shown.DNSNames, names)
	}
	return names[0], nil
}

// countsUnderCurrentNames is what a region of 0.9.0 must hear from all others before it converts its counters.
const countsUnderCurrentNames = 2

// Hello also answers a region that is not listed here yet, which has to learn just that.
func (s server) Hello(ctx context.Context, in *peerpb.HelloRequest) (*peerpb.HelloResponse, error) {
	from, err := caller(ctx)
	if err != nil {
		return nil, err
	}
	r := s.regions
	p := r.current()
	if p.kept != nil && p.kept.Region != r.cfg.Name {
		return nil, status.Errorf(codes.FailedPrecondition, "this node is configured for the region %s, but its cluster is in the region %s", r.cfg.Name, p.kept.Region)
	}
	reply := &peerpb.HelloResponse{History: p.kept.encode(), Now: r.cfg.Now(), Naming: r.cfg.Naming()}
	reply.Conversion = countsUnderCurrentNames
	r.addLimits(reply, in, from)
	return reply, nil
}

// Lease lends to listed regions.
func (s server) Lease(ctx context.Context, in *peerpb.LeaseRequests) (*peerpb.LeaseReplies, error) {
	from, err := caller(ctx)
	if err != nil {
		return nil, err
	}
	r := s.regions
	return leaserpc.Serve(ctx, in, func(ctx context.Context, requests []borrow.Request) []*borrow.Reply {
		if p := r.current(); !r.linked(p) || !p.lists(from) {
			return make([]*borrow.Reply, len(requests))
		}
		for i := range requests {
			requests[i].Region = true
		}
		ctx, cancel := context.WithTimeout(ctx, callTime/4)
		defer cancel()
		return r.cfg.Lend(ctx, requests)
	})
}
