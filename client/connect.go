package client

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/peer"

	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
)

const (
	connectTimeout = 2 * time.Second  // for the connection and the node's welcome
	lookupTimeout  = 30 * time.Second // as in gRPC's resolver
	// While a connection gets no answer, another is opened every dialEvery, up to maxDials in all. The last one
	// has time to try its data connection before the first one times out.
	dialEvery = 250 * time.Millisecond
	maxDials  = 6
	// maxReceived is more than a node puts into a message.
	maxReceived = 16 << 20
	// maxAhead is how many bytes can be written without blocking. It exceeds the size of the messages that a node
	// has not read yet, because the writer may be a caller, or the goroutine that must read the node's answers.
	maxAhead = 256 << 10
	// grpcFor is how long streams use gRPC after a data connection could not be opened, or failed while its gRPC
	// connection still worked.
	grpcFor = time.Minute
)

// shuffleAddresses makes gRPC try the addresses of a name in random order. Otherwise every connection would go to
// the first address, even if only a sidecar is left there.
const shuffleAddresses = `{"loadBalancingConfig": [{"pick_first": {"shuffleAddressList": true}}]}`

// link is a gRPC connection with a stream that a node has accepted.
type link struct {
	cc     *grpc.ClientConn
	stream *dataconn.Stream
}

// close does nothing if l is nil.
func (l *link) close() {
	if l != nil {
		l.stream.End()
		_ = l.cc.Close() // fails only when called twice
	}
}

// dialResult is the outcome of one of the connections that connect opens.
type dialResult struct {
	link *link
	err  error
}

// dials returns how many connections one attempt may open. While another node answers, no call waits for the attempt,
// and one is enough. Otherwise a node that is slow after its restart would get maxDials from each of its clients.
func (n *node) dials() int {
	for _, other := range n.client.nodes {
		if other != n && other.answers() {
			return 1
		}
	}
	return maxDials
}

// connect returns a link to the node's address. A load balancer may send a connection to a dead node, so connect
// opens further connections while it has no answer, up to the given number. The first connection to succeed or fail
// decides the result. The link outlasts ctx.
func (n *node) connect(ctx context.Context, most int) (*link, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan dialResult)
	for dials := 1; ; dials++ {
		go func() {
			l, err := n.openLink(ctx)
			results <- dialResult{l, err}
		}()
		var again <-chan time.Time
		if dials < most {
			again = time.After(dialEvery)
		}
		select {
		case <-again:
		case first := <-results:
			cancel()
			for range dials - 1 {
				late := <-results
				late.link.close()
			}
			return first.link, first.err
		}
	}
}

// openLink opens one connection and its stream. The link outlasts ctx.
func (n *node) openLink(ctx context.Context) (*link, error) {
	d := &dialer{custom: n.client.cfg.Dial}
	d.token, d.tls = n.client.cfg.Credentials()
	cc, err := grpc.NewClient(n.address, n.dialOptions(d)...)
	if err != nil {
		return nil, err
	}
	if n.is(batch.Down) { // calls do not wait for this attempt
		n.awaitLookup(ctx, cc)
	}
	streaming, cancel := context.WithCancel(context.WithoutCancel(ctx))
	detach := context.AfterFunc(ctx, cancel)
	defer detach()
	s, err := n.openStream(streaming, cc, d)
	if err != nil {
		cancel()
		_ = cc.Close() // fails only when called twice
		return nil, err
	}
	l := &link{cc: cc, stream: s}
	if len(s.Header.Get(wire.ProtocolHeader)) == 0 {
		l.close()
		return nil, errOutdated
	}
	return l, nil
}

func (n *node) dialOptions(d *dialer) []grpc.DialOption {
	own := dataconn.DialOptions(connectTimeout, d.tls, grpc.MaxCallRecvMsgSize(maxReceived), grpc.ForceCodecV2(wire.Codec()))
	own = append(own, grpc.WithDefaultServiceConfig(shuffleAddresses))
	if d.custom != nil {
		own = append(own, grpc.WithContextDialer(d.dial))
	}
	if d.token != "" {
		own = append(own, grpc.WithPerRPCCredentials(token(d.token)))
	}
	return append(own, n.client.cfg.DialOptions...)
}

// token is sent with each unary call, and once at the start of each stream.
type token string

func (t token) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"ringlimit-token": string(t)}, nil
}

// RequireTransportSecurity leaves it to the user whether the network can be trusted.
func (token) RequireTransportSecurity() bool { return false }

// awaitLookup gives gRPC time to resolve the node's name and connect. A lookup may take longer than
// connectTimeout: if the first name server is down, the resolver waits 5 seconds before it asks the next.
func (n *node) awaitLookup(ctx context.Context, cc *grpc.ClientConn) {
	if _, err := netip.ParseAddrPort(n.address); err == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	cc.Connect()
	cc.WaitForStateChange(ctx, connectivity.Connecting)
}

// openStream opens a stream. There is no data connection where dial options may lead the gRPC
// connection through other TLS or elsewhere: it would not follow.
func (n *node) openStream(ctx context.Context, cc *grpc.ClientConn, d *dialer) (*dataconn.Stream, error) {
	cfg := dataconn.Config{
		Method: streamMethod, Timeout: connectTimeout,
		Bounds: dataconn.Bounds{Longest: maxReceived, Ahead: maxAhead}, TLS: d.tls,
	}
	if len(n.client.cfg.DialOptions) == 0 && n.liveness.now() >= n.grpcUntil.Load() {
		cfg.Dial = d.dialAgain
	}
	s, err := cfg.Open(ctx, cc)
	if err == nil && s.Without != nil {
		n.useGRPC(s.Without)
	}
	return s, err
}

func (n *node) useGRPC(why error) {
	n.grpcUntil.Store(n.liveness.now() + int64(grpcFor))
	n.keeper.Log.Info("temporarily sending checks to a node over gRPC, which uses more CPU", "error", why)
}

// dialer opens the two connections of one link.
type dialer struct {
	token   string
	tls     *tls.Config                                     // nil for plain text
	custom  func(context.Context, string) (net.Conn, error) // Config.Dial
	dialled atomic.Pointer[string]                          // what custom was last called with
}

// dial notes where the connection leads, for the data connection.
func (d *dialer) dial(ctx context.Context, address string) (net.Conn, error) {
	d.dialled.Store(&address)
	return d.custom(ctx, address)
}

// dialAgain connects to where a stream has led: a name may stand for several nodes.
func (d *dialer) dialAgain(ctx context.Context, stream grpc.ClientStream) (net.Conn, error) {
	if address := d.dialled.Load(); address != nil {
		return d.custom(ctx, *address)
	}
	to, ok := peer.FromContext(stream.Context())
	if !ok {
		return nil, errors.New("gRPC does not report the remote address of the stream")
	}
	return new(net.Dialer).DialContext(ctx, to.Addr.Network(), to.Addr.String())
}
