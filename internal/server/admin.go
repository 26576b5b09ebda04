package server

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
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
		Metrics:        promhttp.HandlerFor(prometheus.Gatherers{s.registry, s.metrics}, promhttp.HandlerOpts{Registry: s.registry}),
		Names:          s.settings.AdminNames,
		Private:        s.settings.AdminRequireToken || !address.Loopback(s.settings.Admin),
		IgnorePathCase: s.settings.IgnorePathCase,
	}
	if s.settings.AdminTokenFile != "" {
		cfg.NamedTokens = s.inputs.Credentials.AdminTokens
	}
	admin.ServeChecks(&cfg, s.node, httpapi.Config{Identity: (*gate.Identity)(s.identity), Logger: s.log, MaxRetryWait: s.settings.MaxRetryWait})
	return admin.Handler(cfg, s.editor, s.identity)
}
