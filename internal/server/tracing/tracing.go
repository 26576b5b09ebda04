// Package tracing exports the spans of a server, as the OTEL_* variables specify.
package tracing

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"go.opentelemetry.io/contrib/propagators/autoprop"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc/metadata"

	"github.com/ringlimit/ringlimit/internal/node/buildinfo"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// Tracer creates and exports the spans of a node. Stop, ForNode and Handler may be called on a nil Tracer.
type Tracer struct {
	trace.Tracer
	provider   *sdktrace.TracerProvider
	propagator propagation.TextMapPropagator
}

// Options hold the TRACING_* variables of Envoy's service. They take precedence over the OTEL_*
// variables; the zero value leaves everything to those.
type Options struct {
	Enabled, Disabled bool             // both are false if TRACING_ENABLED is not set
	Protocol          string           // as in OTEL_EXPORTER_OTLP_PROTOCOL
	Sampler           sdktrace.Sampler // may be nil
	Attributes        []attribute.KeyValue
}

// New returns a Tracer, or nil if tracing is off. It sets the error handler of OpenTelemetry for the whole process.
// Invalid variables only cause a warning, because they are often set for all programs of a machine.
func New(env settings.Env, options Options, node string, log *slog.Logger) *Tracer {
	exporter, err := newExporter(env, options)
	if err != nil {
		log.Warn("no traces are sent", "error", err)
	}
	if exporter == nil || err != nil {
		return nil
	}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) { log.Warn("traces", "error", err) }))
	name, propagator := "ringlimit", autoprop.NewTextMapPropagator()
	if options.Enabled { // the defaults of Envoy's service
		withB3, _ := autoprop.TextMapPropagator("tracecontext", "b3", "baggage") // these names are known
		name, propagator = "RateLimit", autoprop.NewTextMapPropagator(withB3)
	}
	service, err := resource.New(context.Background(), resource.WithTelemetrySDK(), resource.WithAttributes(
		attribute.String("service.name", name), attribute.String("service.version", buildinfo.Version()), attribute.String("service.instance.id", node),
	), resource.WithFromEnv(), resource.WithAttributes(options.Attributes...))
	if err != nil {
		otel.Handle(err) // service still has the attributes that could be read
	}
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(service), sdktrace.WithSampler(options.Sampler))
	return &Tracer{provider.Tracer("github.com/ringlimit/ringlimit"), provider, propagator}
}

// newExporter returns nil if none is asked for. Exporters read the other variables themselves.
func newExporter(env settings.Env, options Options) (sdktrace.SpanExporter, error) {
	get := func(name string) string { return strings.ToLower(env.Get("OTEL_" + name)) }
	kind, endpoint := get("TRACES_EXPORTER"), get("EXPORTER_OTLP_TRACES_ENDPOINT")+get("EXPORTER_OTLP_ENDPOINT")
	protocol := cmp.Or(options.Protocol, get("EXPORTER_OTLP_TRACES_PROTOCOL"), get("EXPORTER_OTLP_PROTOCOL"), "http/protobuf")
	switch {
	case options.Disabled, get("SDK_DISABLED") == "true", kind == "none", kind == "" && endpoint == "" && !options.Enabled:
		return nil, nil
	case kind != "" && kind != "otlp":
		return nil, fmt.Errorf("OTEL_TRACES_EXPORTER is %q; want otlp or none", kind)
	case protocol == "grpc":
		return otlptracegrpc.New(context.Background())
	case protocol == "http/protobuf":
		return otlptracehttp.New(context.Background())
	default:
		return nil, fmt.Errorf("OTEL_EXPORTER_OTLP_PROTOCOL is %q; want http/protobuf or grpc", protocol)
	}
}

// Stop sends the remaining spans. It waits for a second at most.
func (t *Tracer) Stop() {
	if t != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = t.Shutdown(ctx)
	}
}

// Shutdown is like Stop, but waits until ctx ends. t must not be nil.
func (t *Tracer) Shutdown(ctx context.Context) error { return t.provider.Shutdown(ctx) }

// ForNode returns t as the tracer of a ringlimit.Config: a nil interface if t is nil.
func (t *Tracer) ForNode() trace.Tracer {
	if t == nil {
		return nil
	}
	return t
}

// Start implements trace.Tracer. It looks for the span of a gRPC caller only here, where one is needed.
func (t *Tracer) Start(ctx context.Context, name string, options ...trace.SpanStartOption) (context.Context, trace.Span) {
	if trace.SpanContextFromContext(ctx).IsValid() {
		return t.Tracer.Start(ctx, name, options...)
	}
	if md, ok := metadata.FromIncomingContext(ctx); ok {
		fields := propagation.MapCarrier{}
		for key, values := range md {
			fields[key] = strings.Join(values, ",")
		}
		ctx = t.propagator.Extract(ctx, fields)
	}
	return t.Tracer.Start(ctx, name, options...)
}

// Handler makes checks over HTTP continue their caller's trace.
func (t *Tracer) Handler(next http.Handler) http.Handler {
	if t == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(t.propagator.Extract(r.Context(), propagation.HeaderCarrier(r.Header))))
	})
}
