package dataconn

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"

	"github.com/ringlimit/ringlimit/internal/transport/socket"
)

const (
	pingAfter   = 10 * time.Second // of silence
	pingTimeout = 2 * time.Second
	// Window is that of streams and connections. One that never fills, of fixed size, spares
	// the probe that gRPC's dynamic ones cost for each message.
	Window = 1 << 20
)

// DialOptions are those of gRPC for a connection whose streams are kept open. gRPC's defaults
// suit clients of a distant service: 20 s to connect, 120 s between attempts. One that is back
// must be used at once. A nil cfg is for plain text.
func DialOptions(timeout time.Duration, cfg *tls.Config, call ...grpc.CallOption) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithTransportCredentials(socket.Credentials(cfg)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingAfter, Timeout: pingTimeout}),
		grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: timeout}),
		grpc.WithStaticStreamWindowSize(Window),
		grpc.WithStaticConnWindowSize(Window),
		grpc.WithDefaultCallOptions(append(call, grpc.WaitForReady(false))...),
		grpc.WithDisableRetry(), // a check must not be sent twice
		grpc.WithIdleTimeout(0),
		grpc.WithNoProxy(),
		grpc.WithDisableServiceConfig(),
	}
}

// SlowPingOptions, added after DialOptions, give the other process more time to answer a ping. On
// Linux, the other end of the TCP connection must still acknowledge data within pingTimeout.
func SlowPingOptions(timeout time.Duration, cfg *tls.Config) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingAfter, Timeout: timeout}),
		grpc.WithTransportCredentials(shortTCPTimeout{socket.Credentials(cfg)}),
	}
}

// shortTCPTimeout restores TCP_USER_TIMEOUT, which gRPC sets to the ping timeout before the handshake.
type shortTCPTimeout struct {
	credentials.TransportCredentials
}

func (s shortTCPTimeout) Clone() credentials.TransportCredentials { return s }

func (s shortTCPTimeout) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		if err := abandonUnacknowledged(tcp, pingTimeout); err != nil {
			return nil, nil, err
		}
	}
	return s.TransportCredentials.ClientHandshake(ctx, authority, conn)
}
