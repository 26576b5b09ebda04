package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/logging/logonce"
	"github.com/ringlimit/ringlimit/internal/status"
)

// A protocol is what a caller speaks, judging by its first bytes.
type protocol uint8

const (
	unknownProtocol protocol = iota
	speaksTLS
	speaksHTTP
	speaksGRPC
	speaksSPOE
)

// protocolOf needs five bytes to tell all protocols apart. The method PRI alone does not mean HTTP/2, because some
// gateways pass on their client's method.
func protocolOf(first []byte) protocol {
	const tlsHandshake = 22
	switch {
	case len(first) < 5:
		return unknownProtocol
	case first[0] == tlsHandshake:
		return speaksTLS
	case first[0] == 0 && first[1] == 0: // the length of a small frame
		return speaksSPOE
	case first[0] == 0, bytes.HasPrefix(first, []byte("PRI *")): // a data connection, or HTTP/2
		return speaksGRPC
	case 'A' <= first[0] && first[0] <= 'Z':
		return speaksHTTP
	}
	return unknownProtocol
}

// mistakeWatch notices misconfigured callers, and reports them in the log and in the node's status. Most of their
// requests never become checks, so nothing else would show that a gateway is failing open.
type mistakeWatch struct {
	node   *NodeProxy
	log    *slog.Logger
	logged logonce.Lines
}

// inspect returns the function to which a port for this protocol shows how each connection begins.
func (m *mistakeWatch) inspect(expected protocol) func(c net.Conn, first []byte, err error) {
	return func(c net.Conn, first []byte, err error) {
		if err != nil {
			m.inspectFailure(c, err)
			return
		}
		spoken := protocolOf(first)
		if spoken == expected || spoken == unknownProtocol {
			return
		}
		caller, port := c.RemoteAddr().String(), c.LocalAddr()
		if spoken == speaksTLS {
			m.report(status.TLSToPlain, caller, port)
			turnAway(c, spoken, "This port does not use TLS.")
			return
		}
		if spoken != speaksHTTP || asksForHTTPAPI(first) {
			m.report(status.WrongPort, caller, port)
		}
		turnAway(c, spoken, "This is not the port of ringlimit's HTTP API.")
	}
}

// asksForHTTPAPI reports whether an HTTP request that begins like this was meant for the HTTP API. Scanners ask for other
// paths, and so does Prometheus if it scrapes every port of a pod.
func asksForHTTPAPI(first []byte) bool {
	_, target, _ := bytes.Cut(first, []byte(" "))
	return bytes.HasPrefix(target, []byte("/v1/")) || bytes.HasPrefix(target, []byte("/readyz"))
}

// inspectFailure looks at a connection that failed before it had sent anything but a TLS handshake.
func (m *mistakeWatch) inspectFailure(c net.Conn, err error) {
	caller, port := c.RemoteAddr().String(), c.LocalAddr()
	plain, isPlain := errors.AsType[tls.RecordHeaderError](err)
	if isPlain && plain.Conn != nil {
		spoken := protocolOf(plain.RecordHeader[:])
		if spoken != unknownProtocol {
			m.report(status.PlainToTLS, caller, port)
		}
		turnAway(plain.Conn, spoken, "Client sent an HTTP request to an HTTPS server.")
		return
	}
	secured, isTLS := c.(*tls.Conn)
	switch {
	case endedHere(err):
	case !hungUp(err):
		m.report(status.FailedHandshake, caller, port, "error", err)
	case isTLS && secured.ConnectionState().HandshakeComplete:
		m.report(status.UnusedTLS, caller, port)
	}
}

// endedHere reports whether the server gave up on a connection.
func endedHere(err error) bool {
	network, ok := errors.AsType[net.Error](err)
	return ok && network.Timeout() || errors.Is(err, net.ErrClosed) || errors.Is(err, context.Canceled)
}

// hungUp reports whether the caller closed or reset a connection, as a TCP health check does.
func hungUp(err error) bool {
	op, isOp := errors.AsType[*net.OpError](err)
	if isOp {
		return op.Op != "remote error" && op.Op != "local error" // these two are TLS alerts
	}
	_, isSystemError := errors.AsType[net.Error](err)
	return isSystemError || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// farewellTime is how long a caller that is turned away has to read the response.
const farewellTime = time.Second

// turnAway closes a connection. An HTTP caller first gets status 503, which gateways and clients take for a node that
// cannot answer. They would take a 400 for a denial, and nginx takes bytes that are not HTTP for a success. A TLS
// caller gets the same response, so that its error says that the port speaks plain text.
func turnAway(c net.Conn, spoken protocol, why string) {
	defer c.Close()
	if spoken != speaksHTTP && spoken != speaksTLS {
		return
	}
	_ = c.SetDeadline(time.Now().Add(farewellTime))
	fmt.Fprintf(c, "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s\n", len(why)+1, why)
	// Closing a socket with unread bytes resets the connection, and the caller could then lose the response.
	_, _ = io.CopyN(io.Discard, c, maxHeaderBytes)
}

// unrouted reports a gateway's request for which the HTTP API has no endpoint.
func (m *mistakeWatch) unrouted(r *http.Request) {
	switch {
	case isGRPC(r):
		m.reportRequest(status.WrongPort, r)
	case r.Header["X-Forwarded-For"] != nil: // health checks and scanners do not send it
		m.reportRequest(status.WrongPath, r)
	}
}

// missingRoute reports a gateway's check without a route, unless the rules do not need one.
func (m *mistakeWatch) missingRoute(r *http.Request) {
	if n := m.node.current.Load(); n != nil && n.Rules().UsesHTTPRoutes() {
		m.reportRequest(status.MissingRoute, r)
	}
}

// watchOtherPort reports the requests to next that were meant for the HTTP API or for gRPC.
func (m *mistakeWatch) watchOtherPort(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		forHTTPAPI := r.URL.Path == "/readyz" || strings.HasPrefix(r.URL.Path, "/v1/authorize")
		forGRPC := isGRPC(r) || r.Method == "PRI" // without TLS, net/http takes the preface of HTTP/2 for a request
		if forHTTPAPI || forGRPC {
			m.reportRequest(status.WrongPort, r)
		}
		next.ServeHTTP(w, r)
	})
}

func isGRPC(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc")
}

func (m *mistakeWatch) reportRequest(mistake status.Mistake, r *http.Request) {
	port, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	m.report(mistake, r.RemoteAddr, port)
}

// report counts a mistake, and logs it unless the same caller has made it recently.
func (m *mistakeWatch) report(mistake status.Mistake, caller string, port net.Addr, details ...any) {
	if n := m.node.current.Load(); n != nil {
		n.CallerMistake(mistake)
	}
	host, _, _ := net.SplitHostPort(caller)
	if m.logged.IsNew(fmt.Sprint(mistake, host, port), time.Now()) {
		fields := []any{"mistake", mistake, "caller", host, "addr", fmt.Sprint(port)}
		m.log.Warn("a caller seems to be misconfigured; run ringlimit status for advice", append(fields, details...)...)
	}
}
