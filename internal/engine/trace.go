package engine

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// A hop records a span for a request that has left this node. That is known only afterwards, so the span
// is backdated. A local decision gets no span, because it takes less time than the span would. The zero
// hop does nothing.
type hop struct {
	tracer              trace.Tracer
	began               time.Time
	label               func(fullName string) string // names the rule in the span; nil means its full name
	rule                *algorithm.Rule              // the first rule that refused, or else the first rule
	denied              bool
	forwarded, fallback int
}

func (h *hop) begin(tracer trace.Tracer) {
	if tracer != nil {
		*h = hop{tracer: tracer, began: time.Now()}
	}
}

// add takes the verdict of one limit.
func (h *hop) add(v *limit.Verdict) {
	if h.tracer == nil {
		return
	}
	switch v.Source {
	case limit.SourceForwarded:
		h.forwarded++
	case limit.SourceFallback:
		h.fallback++
	}
	if denied := !v.Allowed && !v.Rule.Shadow; h.rule == nil || denied && !h.denied {
		h.rule, h.denied = algorithm.RuleOf(v.Rule), denied
	}
}

func (h *hop) end(ctx context.Context, name string) {
	if h.forwarded+h.fallback > 0 {
		h.span(ctx, name)
	}
}

func (h *hop) span(ctx context.Context, name string) {
	_, span := h.tracer.Start(ctx, name, trace.WithTimestamp(h.began), trace.WithSpanKind(trace.SpanKindClient))
	defer span.End()
	if !span.IsRecording() {
		return
	}
	rule := h.rule.FullName()
	if h.label != nil {
		rule = h.label(rule)
	}
	span.SetAttributes(
		attribute.String("ringlimit.rule", rule), attribute.Bool("ringlimit.denied", h.denied),
		attribute.Int("ringlimit.forwarded", h.forwarded), attribute.Int("ringlimit.fallback", h.fallback))
	if h.fallback > 0 { // a refusal is no error
		span.SetStatus(codes.Error, "no verdict of the owner; on_failure has answered")
	}
}

// spanName returns the name of the span of a single request.
func spanName(mode algorithm.Mode) string {
	if mode == algorithm.Refund {
		return "ringlimit.refund"
	}
	return "ringlimit.check"
}
