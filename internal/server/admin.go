package server

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// newRegistry returns a registry with the metrics of the process. It is not the default registry, because a process
// may have several servers.
func newRegistry() *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(
		collectors.NewBuildInfoCollector(),
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return r
}

func (s *Server) adminHandler() http.Handler {
	cfg := admin.Config{
		Editor:         s.editor,
		Identity:       s.identity,
		Checker:        s.node,
		Metrics:        promhttp.HandlerFor(prometheus.Gatherers{s.registry, s.metrics}, promhttp.HandlerOpts{Registry: s.registry}),
		MaxRetryWait:   s.settings.MaxRetryWait,
		Names:          s.settings.AdminNames,
		Private:        s.settings.AdminRequireToken || !address.Loopback(s.settings.Admin),
		IgnorePathCase: s.settings.IgnorePathCase,
	}
	if s.settings.AdminTokenFile != "" {
		cfg.NamedTokens = s.inputs.Credentials.AdminTokens
	}
	return admin.Handler(cfg)
}
