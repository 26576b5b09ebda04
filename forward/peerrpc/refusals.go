package peerrpc

import (
	"context"
	"log/slog"
	"net"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/ringlimit/ringlimit/internal/logging/logonce"
)

// maxLogged bounds what is logged of a text that a stranger may have sent.
const maxLogged = 256

// refusals logs why streams were refused, each reason once: a node that is refused tries again at once.
type refusals struct {
	log    *slog.Logger
	logged logonce.Lines
}

func (r *refusals) tell(ctx context.Context, err error) {
	md, _ := metadata.FromIncomingContext(ctx)
	var from net.Addr
	if p, ok := peer.FromContext(ctx); ok {
		from = p.Addr
	}
	r.warn(single(md, fromKey), from, err)
}

// tellOfTLS is for a connection that TLS has refused: its caller has not said who it is.
func (r *refusals) tellOfTLS(from net.Addr, err error) { r.warn("", from, err) }

func (r *refusals) warn(name string, from net.Addr, err error) {
	host, why := hostOf(from), err.Error()
	name, why = name[:min(len(name), maxLogged)], why[:min(len(why), maxLogged)]
	if r.logged.IsNew(name+host+why, time.Now()) {
		r.log.Warn("refused a peer's stream", "peer", name, "host", host, "error", why)
	}
}

// hostOf returns the host of an address. The port of a caller says nothing.
func hostOf(from net.Addr) string {
	if from == nil {
		return ""
	}
	host, _, err := net.SplitHostPort(from.String())
	if err != nil {
		return from.String()
	}
	return host
}
