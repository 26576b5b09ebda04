package limiter

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/transport/errno"
)

// listenAgainAfter is the pause between two attempts to get the admin port.
const listenAgainAfter = 250 * time.Millisecond

// ServeAdmin serves [Limiter.Admin] on a TCP address in the background, until [Limiter.Close].
//
//	err := rl.ServeAdmin("127.0.0.1:7704")
//
// If another process has the address, as in an overlapping restart, ServeAdmin returns nil and takes the address as soon
// as it is free. It returns an error if the address cannot be used for any other reason.
func (l *Limiter) ServeAdmin(address string, own ...ringlimit.Gatherer) error {
	listener, err := net.Listen("tcp", address)
	if err != nil && !errors.Is(err, errno.AddressInUse) {
		return fmt.Errorf("limiter: admin address: %w", err)
	}
	log := l.defaults.log().With("address", address)
	server := &http.Server{Handler: l.Admin(own...), ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 2 * time.Minute}
	l.adminServers.start(func(ctx context.Context) {
		if listener == nil {
			listener = awaitAddress(ctx, address, log)
		}
		if listener == nil {
			return
		}
		stop := context.AfterFunc(ctx, func() { _ = server.Close() })
		defer stop()
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			log.Error("the admin port has failed", "error", err)
		}
	})
	return nil
}

// awaitAddress listens on an address once it is free. It returns nil if ctx ends first.
func awaitAddress(ctx context.Context, address string, log *slog.Logger) net.Listener {
	log.Info("another process has the admin port; this process takes the port when it is free")
	for timing.Sleep(ctx, listenAgainAfter) == nil {
		listener, err := net.Listen("tcp", address)
		if err == nil {
			log.Info("this process has taken over the admin port")
			return listener
		}
	}
	return nil
}

// adminServers are the goroutines of [Limiter.ServeAdmin].
type adminServers struct {
	mu      sync.Mutex
	closed  bool
	stops   []context.CancelFunc
	running sync.WaitGroup
}

// start calls serve in a goroutine, with a context that close ends.
func (s *adminServers) start(serve func(context.Context)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ctx, stop := context.WithCancel(context.Background())
	s.stops = append(s.stops, stop)
	if s.closed {
		stop()
	}
	s.running.Go(func() { serve(ctx) })
}

func (s *adminServers) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for _, stop := range s.stops {
		stop()
	}
	s.running.Wait()
}
