package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"expvar"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/pprof"
	"os"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringlimit/ringlimit/front/access"
	"github.com/ringlimit/ringlimit/front/envoyfront"
	"github.com/ringlimit/ringlimit/front/envoyfront/stats"
	"github.com/ringlimit/ringlimit/internal/localhost"
	"github.com/ringlimit/ringlimit/internal/replicas"
	"github.com/ringlimit/ringlimit/rules"
)

// addServers opens the service's further ports, and makes the servers of all. Those for Envoy wait for the
// end of starting.
func (s *standIn) addServers(starting context.Context, started func()) error {
	if err := s.registerMetrics(); err != nil {
		return err
	}
	if err := s.listenOnSocket(); err != nil {
		return fmt.Errorf("GRPC_UDS: %w", err)
	}
	debug, err := net.Listen("tcp", s.debug)
	if err != nil {
		return fmt.Errorf("DEBUG_HOST and DEBUG_PORT: %w", err)
	}
	if s.prometheus != "" {
		l, err := net.Listen("tcp", s.prometheus)
		if err != nil {
			debug.Close()
			return fmt.Errorf("PROMETHEUS_ADDR: %w", err)
		}
		s.servers = append(s.servers, newHTTPServer(l, guardLoopback(l, http.StripPrefix(s.metricsPath, s.metricsHandler())), writeTimeout, s.log))
	}
	s.grpcConfig.TLS, s.envoy.Checker = wantingName(s.doors.grpc(), s.clientName), s
	service := s.newGRPC(s.grpcConfig, s.envoy)
	replicas.Register(s.grpc, s.gossipHost)
	admin := s.listeners.admin
	if !loopback(s.settings.admin) { // on loopback no command would find its name in the certificate
		admin = s.doors.http(admin)
	}
	s.servers = append(s.servers,
		newHTTPServer(debug, guardLoopback(debug, s.debugHandler()), profileTimeout, s.log),
		newHTTPServer(admin, s.adminHandler(), profileTimeout, s.log),
		lateServer{newHTTPServer(s.listeners.http, s.tracing.handler(s.httpHandler(service)), writeTimeout, s.log), starting, started},
		lateServer{s.grpc, starting, started},
	)
	return nil
}

// guardLoopback protects h from DNS rebinding if l is on a loopback address.
func guardLoopback(l net.Listener, h http.Handler) http.Handler {
	if loopback(l.Addr().String()) {
		return localhost.Only(h)
	}
	return h
}

// lateServer begins to serve when starting has ended, or when it is stopped.
type lateServer struct {
	server
	starting context.Context
	started  func()
}

func (s lateServer) serve() error {
	<-s.starting.Done()
	return s.server.serve()
}

func (s lateServer) stop(ctx context.Context) {
	s.started()
	s.server.stop(ctx)
}

func (s *standIn) listenOnSocket() error {
	if s.socket == "" {
		return nil
	}
	if c, err := net.Dial("unix", s.socket); err == nil {
		c.Close()
	} else if info, err := os.Lstat(s.socket); err == nil && info.Mode().Type() == fs.ModeSocket {
		os.Remove(s.socket) // left by a process that was killed
	}
	l, err := net.Listen("unix", s.socket)
	if err == nil {
		s.listeners.grpc.Close()
		s.listeners.grpc = l
	}
	return err
}

// wantingName refuses client certificates without this name. The gate sees to callers that show none.
func wantingName(cfg *tls.Config, name string) *tls.Config {
	if cfg == nil || name == "" {
		return cfg
	}
	current := cfg.GetConfigForClient
	cfg.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		next, err := current(hello)
		if err == nil {
			next.VerifyConnection = func(state tls.ConnectionState) error {
				if len(state.PeerCertificates) == 0 {
					return nil
				}
				return state.PeerCertificates[0].VerifyHostname(name)
			}
		}
		return next, err
	}
	return cfg
}

func (s *standIn) gossipHost() (string, error) {
	n := s.node.current.Load()
	if n == nil {
		return "", errJoining
	}
	host, _, err := net.SplitHostPort(n.GossipAddr())
	return host, err
}

func (s *standIn) registerMetrics() error {
	mapping := []byte(stats.DefaultMapping)
	var err error
	if s.mappingFile != "" {
		mapping, err = readBounded(s.mappingFile, rules.MaxFileBytes)
	}
	metrics, bad := s.envoy.Stats.Collector(string(mapping))
	if err := cmp.Or(err, bad); err != nil {
		return fmt.Errorf("PROMETHEUS_MAPPER_YAML: %w", err)
	}
	return s.registry.Register(metrics)
}

func (s *standIn) metricsHandler() http.Handler {
	return promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{})
}

// httpHandler speaks plain text, as the service does: probes expect that.
func (s *standIn) httpHandler(service *envoyfront.Service) http.Handler {
	var gate *access.Gate // client certificates are for gRPC alone
	if s.settings.tokenFile != "" {
		gate = s.doors.gate
	}
	mux := http.NewServeMux()
	calls := service.JSON(gate)
	if gate == nil && loopback(s.listeners.http.Addr().String()) {
		calls = localhost.NoReboundPages(calls)
	}
	mux.Handle("/json", s.node.closeConnections(calls))
	mux.HandleFunc("/healthcheck", func(w http.ResponseWriter, _ *http.Request) {
		if err := s.ready(); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		io.WriteString(w, "OK")
	})
	return mux
}

const debugIndex = `/debug/pprof/: profiles
/metrics: metrics for Prometheus
/rlconfig: the limits in force
/stats: the memory of this process
`

func (s *standIn) debugHandler() http.Handler {
	mux := http.NewServeMux()
	text := func(path string, write func(io.Writer)) {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
			write(w)
		})
	}
	text("/{$}", func(w io.Writer) { io.WriteString(w, debugIndex) })
	text("/stats", func(w io.Writer) { expvar.Do(func(v expvar.KeyValue) { fmt.Fprintf(w, "%s: %s\n", v.Key, v.Value) }) })
	text("/rlconfig", func(w io.Writer) {
		set := s.inForce()
		for _, name := range set.Domains() {
			envoyfront.ListLimits(w, name, set.Domain(name))
		}
	})
	mux.Handle("/metrics", s.metricsHandler())
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}
