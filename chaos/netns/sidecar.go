package netns

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/chaos/holder"
)

// These values are Istio's.
const (
	sidecarPort    = 15001
	sidecarMark    = 1337 // exempts the sidecar's own connections from the redirection
	inboundSource  = "127.0.0.6"
	connectTimeout = 10 * time.Second
)

const redirectTCP = `table ip mesh {
 chain inbound { type nat hook prerouting priority -100; meta l4proto tcp redirect to %[1]d; }
 chain outbound { type nat hook output priority -100; oifname eth0 meta mark != %[2]d meta l4proto tcp redirect to %[1]d; }
}
`

// A sidecar is the proxy of a service mesh. All TCP connections from and to its pod pass through it, but UDP does not.
// It accepts every connection, and closes it if the real destination cannot be reached.
type sidecar struct {
	namespace namespace
	podIP     string
	stop      context.CancelFunc
	running   sync.WaitGroup
}

func startSidecar(h namespace, podIP string) (*sidecar, error) {
	if err := h.Run(fmt.Sprintf(redirectTCP, sidecarPort, sidecarMark), "nft", "-f", "-"); err != nil {
		return nil, fmt.Errorf("%w: sidecars need NAT: %w", holder.ErrUnable, err)
	}
	var listener *net.TCPListener
	err := h.inside(func() (err error) {
		listener, err = net.ListenTCP("tcp4", &net.TCPAddr{Port: sidecarPort})
		return err
	})
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	s := &sidecar{namespace: h, podIP: podIP, stop: stop}
	s.running.Go(func() { s.accept(ctx, listener) })
	return s, nil
}

func (s *sidecar) close() {
	s.stop()
	s.running.Wait()
}

func (s *sidecar) accept(ctx context.Context, listener *net.TCPListener) {
	for {
		caller, err := listener.AcceptTCP()
		if err != nil {
			return
		}
		s.running.Go(func() { s.proxy(ctx, caller) })
	}
}

func (s *sidecar) proxy(ctx context.Context, caller *net.TCPConn) {
	defer func() { _ = caller.Close() }()
	target, err := s.connect(ctx, caller)
	if err != nil {
		return
	}
	defer target.Close()
	detach := context.AfterFunc(ctx, func() {
		_ = caller.Close()
		target.Close()
	})
	defer detach()

	var requests sync.WaitGroup
	requests.Go(func() { pipe(target.(*net.TCPConn), caller) })
	pipe(caller, target)
	requests.Wait()
}

// connect dials the address that the caller had dialed before its connection was redirected.
func (s *sidecar) connect(ctx context.Context, caller *net.TCPConn) (conn net.Conn, err error) {
	destination, err := originalDestination(caller)
	if err != nil {
		return nil, err
	}
	dialer := net.Dialer{Timeout: connectTimeout, Control: markSocket}
	if destination.Addr().String() == s.podIP {
		dialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(inboundSource)}
	}
	err = s.namespace.inside(func() error {
		conn, err = dialer.DialContext(ctx, "tcp4", destination.String())
		return err
	})
	return conn, err
}

// pipe copies one direction of a connection. The receiver sees an ordinary end, even if the sender has failed.
func pipe(to *net.TCPConn, from net.Conn) {
	// The wrappers keep io.Copy from using splice, which takes more system calls for small messages.
	_, _ = io.Copy(struct{ io.Writer }{to}, struct{ io.Reader }{from})
	_ = to.CloseWrite()
}
