package dataconn

import (
	"context"
	"crypto/rand"
	"encoding/hex"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
)

// ticket tells the server to which stream a data connection belongs. The caller makes it up
// and sends it with the stream; so the one that has it was admitted.
type ticket [16]byte

func newTicket() (t ticket) {
	_, _ = rand.Read(t[:]) // never fails
	return t
}

func (t ticket) String() string { return hex.EncodeToString(t[:]) }

// key is that of a ticket in a stream's metadata, and in its header that of the version of the
// data connections that are offered.
const key = "ringlimit-lane"

const version = "1"

// withTicket is ctx for a stream that is to have a data connection.
func withTicket(ctx context.Context, t ticket) context.Context {
	return metadata.AppendToOutgoingContext(ctx, key, t.String())
}

// ticketOf returns the ticket of a stream that is to have a data connection. One that has come
// over TLS of other credentials than these is to have none: the connection would have no part in
// that.
func (a *Acceptor) ticketOf(ctx context.Context) (t ticket, asked bool) {
	from, ok := peer.FromContext(ctx)
	if !ok || from.AuthInfo == nil || a.TLS == nil && from.AuthInfo.AuthType() != a.Info().SecurityProtocol {
		return t, false
	}
	md, _ := metadata.FromIncomingContext(ctx)
	n, err := hex.Decode(t[:], []byte(single(md)))
	return t, err == nil && n == len(t)
}

// offer puts into a stream's header that it may have a data connection.
func offer(header metadata.MD) { header.Set(key, version) }

// offered says whether the header does so.
func offered(header metadata.MD) bool { return single(header) == version }

// single is what stands under key, if it stands there once and is no longer than a ticket.
func single(md metadata.MD) string {
	if v := md.Get(key); len(v) == 1 && len(v[0]) <= 2*len(ticket{}) {
		return v[0]
	}
	return ""
}
