package envoy

import (
	"log/slog"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/server/tracing"
)

func TestTracingVariables(t *testing.T) {
	const sampledParent = "0102030405060708090a0b0c0d0e0f10-0102030405060708-1"
	for _, c := range []struct{ vars, b3, want string }{
		{"TRACING_ENABLED=true", "", "RateLimit"},
		{"TRACING_ENABLED=true TRACING_SERVICE_NAMESPACE=the-namespace", "", "the-namespace"},
		{"TRACING_ENABLED=true TRACING_SAMPLING_RATE=0", "", ""},
		{"TRACING_ENABLED=true TRACING_SAMPLING_RATE=0", sampledParent, "RateLimit"},
		{"TRACING_ENABLED=false OTEL_TRACES_EXPORTER=otlp", "", ""},
	} {
		got := servertest.CollectTraces(t)
		v := &variables{env: servertest.Environment(strings.Fields(c.vars)...)}
		tracer := tracing.New(v.env, v.traces(), "node", slog.New(slog.DiscardHandler))
		if tracer != nil {
			_, span := tracer.Start(metadata.NewIncomingContext(t.Context(), metadata.Pairs("b3", c.b3)), "call")
			span.End()
			_ = tracer.Shutdown(t.Context())
		}
		if !strings.Contains(got.String(), c.want) || c.want == "" && got.String() != "" {
			t.Errorf("%s: the collector got %q, want %q", c.vars, got.String(), c.want)
		}
	}
}
