package region

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/lease/leaserpc"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
)

const (
	helloEvery = time.Second
	callTime   = 2 * time.Second // enough for a new connection around the world
	regionKey  = "ringlimit-region"
)

// link is the way to one other region, through any of its nodes.
type link struct {
	cfg     *Config
	region  rules.Region
	changed func()
	doubt   chan struct{} // a call has failed
	state   atomic.Pointer[linkState]

	catalogs   *catalogCache
	comparison atomic.Pointer[comparison] // nil: the limits are not known to differ

	// Only run uses these.
	conn *grpc.ClientConn
	at   int // index of its address
}

// linkState is what the latest hello has shown. It is immutable.
type linkState struct {
	tried     bool
	err       error // nil: the link is up, and the rest is known
	client    peerpb.RegionClient
	roundTrip time.Duration
	naming    string
	history   *History // by this node's clock; nil: the region has none yet

	limitsDigest *uint64 // of the region's global limits; nil: the region sent none
}

var errNotTried = errors.New("connecting")

func newLink(cfg *Config, region rules.Region, catalogs *catalogCache, changed func()) *link {
	l := &link{cfg: cfg, region: region, catalogs: catalogs, changed: changed, doubt: make(chan struct{}, 1)}
	l.state.Store(&linkState{err: errNotTried})
	return l
}

// run says hello until ctx ends.
func (l *link) run(ctx context.Context) {
	defer l.hangUp()
	for ctx.Err() == nil {
		s := l.greet(ctx)
		if was := l.state.Swap(s); !was.tried || (was.err == nil) != (s.err == nil) {
			l.changed()
		}
		l.compareLimits(ctx, s)
		select {
		case <-time.After(helloEvery):
		case <-l.doubt:
		case <-ctx.Done():
		}
	}
}

// greet tries the connection that there is, and then each address. A new connection resolves its name anew.
func (l *link) greet(ctx context.Context) *linkState {
	tries := len(l.region.Connect)
	if l.conn != nil {
		tries++
	}
	var err error
	for range tries {
		var s *linkState
		if s, err = l.hello(ctx); err == nil {
			return s
		}
		err = fmt.Errorf("%s: %s", l.region.Connect[l.at], status.Convert(err).Message())
		l.hangUp()
		l.at = (l.at + 1) % len(l.region.Connect)
	}
	return &linkState{tried: true, err: err}
}

func (l *link) hello(ctx context.Context) (*linkState, error) {
	if l.conn == nil {
		if err := l.dial(); err != nil {
			return nil, err
		}
		if _, err := l.hello(ctx); err != nil { // this one takes as long as the handshakes
			return nil, err
		}
	}
	ctx, cancel := l.call(ctx)
	defer cancel()
	s, sent := &linkState{tried: true, client: peerpb.NewRegionClient(l.conn)}, l.cfg.Now()
	said, err := s.client.Hello(ctx, new(peerpb.HelloRequest))
	if err != nil {
		return nil, err
	}
	now := l.cfg.Now()
	s.roundTrip, s.naming = time.Duration(now-sent), said.GetNaming()
	s.limitsDigest = said.LimitsDigest
	if s.history, err = parseHistory(said.GetHistory()); s.history != nil {
		s.history = s.history.shifted(now - said.GetNow()) // later than true, which makes parts grow later
	}
	return s, err
}

func (l *link) call(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(metadata.AppendToOutgoingContext(ctx, regionKey, l.cfg.Name), callTime)
}

func (l *link) dial() (err error) {
	options := []grpc.DialOption{grpc.WithNoProxy(), grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{
		MinVersion: tls.VersionTLS13,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			own, _ := l.cfg.Certificates()
			return own, nil
		},
		InsecureSkipVerify: true, // VerifyConnection does it, by the authorities of the moment
		VerifyConnection: func(state tls.ConnectionState) error {
			_, authorities := l.cfg.Certificates()
			return trust.Verify(state.PeerCertificates, authorities, l.region.Name)
		},
	}))}
	options = append(options, grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec()), grpc.MaxCallRecvMsgSize(maxMessage)))
	if l.cfg.Dial != nil {
		options = append(options, grpc.WithContextDialer(l.cfg.Dial))
	}
	l.conn, err = grpc.NewClient("passthrough:///"+l.region.Connect[l.at], options...)
	return err
}

func (l *link) hangUp() {
	if l.conn != nil {
		l.conn.Close()
		l.conn = nil
	}
}

// borrow returns a reply for each request; nil where there is none.
func (l *link) borrow(ctx context.Context, requests []borrow.Request) []*borrow.Reply {
	if client := l.state.Load().client; client != nil {
		ctx, cancel := l.call(ctx)
		defer cancel()
		if replies, err := leaserpc.Ask(ctx, client, requests); err == nil {
			return replies
		}
		timing.Signal(l.doubt)
	}
	return make([]*borrow.Reply, len(requests))
}
