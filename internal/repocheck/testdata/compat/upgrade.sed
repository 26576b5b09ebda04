# The upgrade steps that the changelog gives for intended breaks since the last release. The compat step applies each
# line, with sed -E, to the programs of that release. Add a line only together with its entry in the changelog.

# Limiter.Metrics needs package promlimit.
s|prometheus\.MustRegister\(rl\.Metrics\(\)\)|prometheus.MustRegister(promlimit.Collector(rl.Metrics()))|
\|^\t"github.com/prometheus/client_golang/prometheus"$|a "github.com/ringlimit/ringlimit/promlimit"
