package peerrpc

import (
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/keepalive"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/forward/peerrpc/transferrpc"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/internal/transport/grpcguard"
)

const (
	connectTimeout   = time.Second          // for the TCP connection, and for checks to wait for the peer's welcome
	handshakeTimeout = 10 * time.Second     // for the welcome of a slow peer: starting over would make it slower
	firstPause       = 2 * time.Millisecond // between attempts
	pingAfter        = 10 * time.Second     // of silence
	// slowPingTimeout is how long a server, and a client in a large cluster, waits for the answer to a
	// ping. Closing the connection to a slow peer would only give that peer another handshake to do.
	slowPingTimeout = 20 * time.Second
	// serverPingDelay lets the client's ping arrive first, which makes the server's ping unnecessary.
	serverPingDelay = 250 * time.Millisecond
)

// RenewEvery is the longest that a node uses a connection with TLS. AES-GCM is good for 2^24.5 records under one
// key (RFC 8446, 5.5), and crypto/tls never begins with another by itself: a busy connection has as many in
// half an hour. A server closes what is twice as old. So it also parts from who came by a secret that is not
// accepted any more.
const RenewEvery = 15 * time.Minute

// maxReceived is the size of the largest message to the server. The size of a frame is checked later.
const maxReceived = max(transferrpc.MaxMessage, maxFrame+32)

// readBuffer replaces gRPC's 32 KiB for each connection. Checks and replicas have connections of their own, and gRPC
// reads a longer message without the buffer.
const readBuffer = 2 << 10

// maxStreams is how many calls a peer can have in progress. Further calls wait, so the limit must be out of reach. A
// settle waits up to 0.8 seconds for a hung owner, so this is enough for 20,000 such settles per second from each peer.
// A call without the cluster's token is refused before its message is read.
const maxStreams = 16 << 10

func serverCodec() encoding.CodecV2 {
	return dataconn.Codec(grpcguard.Counts(peerpb.MaxEntries).Codec())
}

func serverOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: pingAfter + serverPingDelay, Timeout: slowPingTimeout - serverPingDelay}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: pingAfter / 2, PermitWithoutStream: true}),
		grpc.StaticStreamWindowSize(dataconn.Window),
		grpc.StaticConnWindowSize(dataconn.Window),
		grpc.ReadBufferSize(readBuffer),
		grpc.MaxRecvMsgSize(maxReceived),
		grpc.ForceServerCodecV2(serverCodec()),
		grpc.MaxConcurrentStreams(maxStreams),
		grpc.MaxHeaderListSize(8 << 10),
		grpc.WaitForHandlers(true), // what a server uses may be freed once it has stopped
		grpc.ConnectionTimeout(2 * connectTimeout),
	}
}
