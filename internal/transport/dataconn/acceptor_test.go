package dataconn

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

var bounds = Bounds{Longest: 1000, Ahead: 1000}

// echo serves streams that echo, and end with an error after "wrong".
func echo(t *testing.T, offers bool, cfg *tls.Config) (*Acceptor, string) {
	t.Helper()
	port, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	a := NewAcceptor(AcceptorConfig{Bounds: bounds, TLS: cfg})
	handler := func(_ any, stream grpc.ServerStream) error {
		serve := func(m Messages) error {
			return m.Receive(func(message []byte) error {
				if string(message) == "wrong" {
					return errWrong
				}
				return m.Send(message)
			})
		}
		var err error
		if header := metadata.Pairs("who", "echo"); offers {
			err = a.Serve(stream, header, serve)
		} else if err = stream.SendHeader(header); err == nil {
			err = serve(&overGRPC{grpcStream: stream})
		}
		if err == io.EOF {
			return nil
		}
		return err
	}
	server := grpc.NewServer(grpc.Creds(a), grpc.ConnectionTimeout(time.Second), grpc.ForceServerCodecV2(Codec(nil)),
		grpc.UnknownServiceHandler(handler), grpc.WaitForHandlers(true))
	served := make(chan error)
	go func() { served <- server.Serve(port) }()
	t.Cleanup(func() {
		server.Stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return a, port.Addr().String()
}

var errWrong = status.Error(codes.FailedPrecondition, "wrong")

func dialled(t *testing.T, addr string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// What begins as a data connection and is none that a stream waits for is closed without a word.
func TestStrangersAreClosed(t *testing.T) {
	longtest.Skip(t)
	_, addr := echo(t, true, nil)
	stranger := newTicket()
	for what, begin := range map[string]string{
		"a ticket that nobody waits for": string(greetingOf(stranger)),
		"a greeting cut short":           greeting[:5],
		"a ticket cut short":             string(greetingOf(stranger)[:len(greeting)+3]),
		"nothing":                        "",
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			conn := dialled(t, addr)
			if _, err := io.WriteString(conn, begin); err != nil {
				t.Fatal(err)
			}
			_ = conn.SetReadDeadline(time.Now().Add(20 * time.Second))
			said, err := io.ReadAll(conn)
			if late, ok := errors.AsType[net.Error](err); len(said) > 0 || ok && late.Timeout() {
				t.Errorf("it stays, and hears %q", said)
			}
		})
	}
}

// A data connection that comes while its stream ends is closed by somebody.
func TestConnectionIsNotForgotten(t *testing.T) {
	l := NewAcceptor(AcceptorConfig{Bounds: bounds})
	with := newTicket()
	e := l.expect(with)
	near, far := net.Pipe()
	defer near.Close()
	if !l.give(with, far) {
		t.Fatal("nobody waits")
	}
	e.forget()
	_ = near.SetReadDeadline(time.Now().Add(10 * time.Second))
	if _, err := near.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("one that nobody took: %v", err)
	}
	if l.give(with, near) || len(l.waiting) != 0 {
		t.Error("the stream waits on")
	}
}

// What answers for the server, or keeps silent, gets no messages.
func TestConnectionNeedsAWelcome(t *testing.T) {
	for what, answer := range map[string]func(net.Conn){
		"another protocol": func(c net.Conn) { _, _ = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n") },
		"an end":           func(c net.Conn) { c.Close() },
		"silence":          func(net.Conn) {},
	} {
		bubble.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer far.Close()
			go func() {
				_, _ = far.Read(make([]byte, 100)) // the greeting, which is written at once
				answer(far)
			}()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := (&Config{Bounds: bounds}).introduce(ctx, near, newTicket(), ""); err == nil {
				t.Errorf("%s is a data connection", what)
			}
		})
	}
}

// A stream over TLS that is not the Acceptor's has no data connection, which would be without.
func TestNoConnectionBesideTLS(t *testing.T) {
	with := newTicket()
	asked := metadata.NewIncomingContext(t.Context(), metadata.Pairs(key, with.String()))
	plain, secure := NewAcceptor(AcceptorConfig{}), NewAcceptor(AcceptorConfig{TLS: anybody()})
	for what, tt := range map[string]struct {
		acceptor *Acceptor
		info     credentials.AuthInfo
		asked    bool
	}{
		"plain text":           {plain, handshaken(t), true},
		"TLS":                  {secure, credentials.TLSInfo{}, true},
		"TLS of others":        {plain, credentials.TLSInfo{}, false},
		"nobody knows by what": {secure, nil, false},
	} {
		got, ok := tt.acceptor.ticketOf(peer.NewContext(asked, &peer.Peer{AuthInfo: tt.info}))
		if ok != tt.asked || ok && got != with {
			t.Errorf("%s: %v, %v", what, got, ok)
		}
	}
}

// handshaken is what gRPC knows of a connection that an Acceptor has let in.
func handshaken(t *testing.T) credentials.AuthInfo {
	t.Helper()
	near, far := net.Pipe()
	defer near.Close()
	go func() { _, _ = io.WriteString(far, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") }()
	_, info, err := NewAcceptor(AcceptorConfig{}).ServerHandshake(near)
	if err != nil {
		t.Fatal(err)
	}
	return info
}

// anybody is TLS that proves nothing, for both ends.
func anybody() *tls.Config {
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	return &tls.Config{Certificates: s.TLS.Certificates, InsecureSkipVerify: true}
}

// Who is refused by TLS is told of, since gRPC does not.
func TestRefusedByTLS(t *testing.T) {
	for what, begin := range map[string]string{
		"plain text": "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
		"no TLS":     string(rune(beginsTLS)) + "and then something else, which is long enough",
	} {
		near, far := net.Pipe()
		go func() {
			_, _ = io.WriteString(far, begin)
			_, _ = io.Copy(io.Discard, far) // TLS says why
		}()
		var told error
		a := NewAcceptor(AcceptorConfig{TLS: anybody(), Refused: func(_ net.Addr, err error) { told = err }})
		if _, _, err := a.ServerHandshake(near); err == nil || told != err {
			t.Errorf("%s: %v, and %v was told", what, err, told)
		}
		near.Close()
	}
}
