package envoy

import (
	"cmp"
	"crypto/tls"
	"expvar"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/pprof"
	"os"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/envoy/envoyfront"
	"github.com/ringlimit/ringlimit/internal/envoy/replicas"
	"github.com/ringlimit/ringlimit/internal/envoy/stats"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/server"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/internal/transport/localhost"
)

// addServices opens the additional ports of Envoy's service, and adds the services of all ports. Envoy's calls wait in
// the queues of the listeners until the node has started, rather than fail.
func (m *mode) addServices() error {
	if err := m.registerMetrics(); err != nil {
		return err
	}
	if err := m.listenOnSocket(); err != nil {
		return fmt.Errorf("GRPC_UDS: %w", err)
	}
	m.addOptionalPort("DEBUG_HOST and DEBUG_PORT", m.debug, server.HTTPPort{Handler: m.debugHandler(), Profiles: true})
	if m.prometheus != "" {
		m.addOptionalPort("PROMETHEUS_ADDR", m.prometheus, server.HTTPPort{Handler: http.StripPrefix(m.metricsPath, m.metricsHandler())})
	}
	store := m.parts.Inputs.Credentials
	m.grpcConfig.TLS = requireClientName(store.TLS("h2"), m.clientName)
	m.grpcConfig.OmitsWaiting = store.Gate.Open() // without tokens, any caller could pause or block any limit
	m.envoy.Checker = m
	grpc, service := m.parts.AddGRPC(server.GRPCPort{API: m.grpcConfig, Envoy: m.envoy, AfterStart: true})
	replicas.Register(grpc, m.describe)

	admin := m.parts.Listeners.Admin
	if !address.Loopback(m.settings.Admin) { // the certificate would not be valid for a loopback address
		admin = store.SecureHTTP(admin)
	}
	m.parts.AddHTTP(server.HTTPPort{Listener: admin, Handler: m.parts.AdminHandler(), Profiles: true})
	m.parts.AddHTTP(server.HTTPPort{Listener: m.parts.Listeners.HTTP, Handler: m.server.Tracer.Handler(m.httpHandler(service)), AfterStart: true})
	return nil
}

// addOptionalPort serves a port that Envoy does not need. Like Envoy's service, a replica runs without such a port if it
// cannot be opened.
func (m *mode) addOptionalPort(variables, hostPort string, port server.HTTPPort) {
	l, err := net.Listen("tcp", hostPort)
	if err != nil {
		m.log.Error("cannot open a port; the instance runs without it", "variables", variables, "error", err)
		return
	}
	port.Listener = l
	port.Handler = guardLoopback(l, port.Handler)
	m.parts.AddHTTP(port)
}

// guardLoopback protects h from DNS rebinding if l is on a loopback address.
func guardLoopback(l net.Listener, h http.Handler) http.Handler {
	if address.Loopback(l.Addr().String()) {
		return localhost.Only(h)
	}
	return h
}

func (m *mode) listenOnSocket() error {
	if m.socket == "" {
		return nil
	}
	if c, err := net.Dial("unix", m.socket); err == nil {
		c.Close()
	} else if info, err := os.Lstat(m.socket); err == nil && info.Mode().Type() == fs.ModeSocket {
		os.Remove(m.socket) // left by a process that was killed
	}
	l, err := net.Listen("unix", m.socket)
	if err == nil {
		m.parts.Listeners.GRPC.Close()
		m.parts.Listeners.GRPC = l
	}
	return err
}

// requireClientName refuses client certificates without this name. Callers without a certificate are left to the access gate.
func requireClientName(cfg *tls.Config, name string) *tls.Config {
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

// describe returns the host at which this replica gossips, and whether it serves.
func (m *mode) describe() (host string, serves bool, err error) {
	n := m.server.Node()
	if n == nil {
		return "", false, server.ErrJoining
	}
	if m.sole != nil { // its gossip is on loopback, which would not tell it from the others
		return m.sole.Host(), m.sole.Ready() == nil, nil
	}
	host, _, err = net.SplitHostPort(n.GossipAddr())
	return host, n.Serving() == nil, err
}

// registerMetrics falls back to the default mapping if the file is missing or wrong: limits matter more than
// the names of their metrics, and the service starts in that case as well.
func (m *mode) registerMetrics() error {
	if m.mappingFile != "" {
		metrics, err := m.mappedMetrics()
		if err == nil {
			return m.parts.Registry.Register(metrics)
		}
		m.log.Warn("PROMETHEUS_MAPPER_YAML cannot be used; metrics have their default names", "error", fmt.Sprintf("%.1000v", err))
	}
	metrics, _ := m.envoy.Stats.Collector(stats.DefaultMapping) // the default is valid
	return m.parts.Registry.Register(metrics)
}

func (m *mode) mappedMetrics() (prometheus.Collector, error) {
	mapping, err := textfile.ReadFile(m.mappingFile, stats.MaxMappingBytes)
	if err != nil {
		return nil, err
	}
	return m.envoy.Stats.Collector(string(mapping))
}

func (m *mode) metricsHandler() http.Handler {
	return promhttp.HandlerFor(prometheus.Gatherers{m.parts.Registry, m.parts.Metrics}, promhttp.HandlerOpts{})
}

// httpHandler speaks plain text, as the service does: probes expect that.
func (m *mode) httpHandler(service *envoyfront.Service) http.Handler {
	var gate *access.Gate // client certificates are for gRPC alone
	if m.settings.TokenFile != "" {
		gate = m.parts.Inputs.Credentials.Gate
	}
	mux := http.NewServeMux()
	calls := service.JSON(gate)
	resets := httpapi.New(httpapi.Config{Checker: m.parts.Node, Access: gate})
	if gate == nil {
		calls = localhost.NoWebPages(calls) // a call can refund, and may have any Content-Type, so even a form could send it
		resets = http.HandlerFunc(refuseReset)
	}
	mux.Handle("/json", m.parts.Node.CloseWhenDraining(calls))
	mux.Handle("/v1/reset", m.parts.Node.CloseWhenDraining(resets))
	mux.HandleFunc("/healthcheck", func(w http.ResponseWriter, r *http.Request) {
		err := m.server.Ready()
		if err == nil && r.URL.Query().Has("serving") {
			// Envoy Gateway uses the plain path as a liveness probe, and a restart repairs no link.
			err = cmp.Or(m.parts.Node.Serving(), m.parts.Node.Withdrawn())
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, "OK")
	})
	return mux
}

// refuseReset answers on a port without tokens, which offers only what Envoy's service offers.
func refuseReset(w http.ResponseWriter, _ *http.Request) {
	front.NewProblem(http.StatusForbidden, "", "this port has no tokens, so it does not reset; use the admin port, as in ringlimit reset --server 127.0.0.1:7704").Write(w)
}

const debugIndex = `/debug/pprof/: profiles
/rlconfig: the active limits
/stats: the memory of this process
`

func (m *mode) debugHandler() http.Handler {
	mux := http.NewServeMux()
	text := func(path string, write func(io.Writer)) {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
			write(w)
		})
	}
	text("/{$}", func(w io.Writer) { fmt.Fprint(w, debugIndex) })
	text("/stats", func(w io.Writer) { expvar.Do(func(v expvar.KeyValue) { fmt.Fprintf(w, "%s: %s\n", v.Key, v.Value) }) })
	mux.HandleFunc("/rlconfig", m.listLimits)
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}

// listLimits serves /rlconfig. The debug port asks for no token, so credentials are hidden, and all values if names are hashed.
func (m *mode) listLimits(w http.ResponseWriter, _ *http.Request) {
	set := m.currentRules()
	hasher := set.ValueHasher()
	if hasher == nil && m.parts.Inputs.Names() != rules.PlainNames {
		http.Error(w, server.ErrJoining.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	for _, name := range set.Domains() {
		envoyfront.ListHashedLimits(w, name, set.Domain(name), hasher)
	}
}
