// Package metrics counts what a node does, and shows it to Prometheus. No label has a
// client's key.
//
// A series is shown from 0 on as soon as it is known that there may be one: Prometheus
// takes the first value that it sees for no increase, and would miss a burst of refusals
// that a series begins with.
package metrics

import (
	"errors"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/status"
)

// Metrics are those of one node. It is the observer of the node's parts: a
// forward.Observer, driver.Observer and disk.Observer.
type Metrics struct {
	*checks
	*disk
	node         Node
	ends         *holdEnds
	duration     *histogram
	failures     *prometheus.CounterVec
	fallback     prometheus.Gauge
	mismatches   prometheus.Counter
	changes      *prometheus.CounterVec
	handoffs     *prometheus.CounterVec
	handoff      prometheus.Histogram
	fences       prometheus.Counter
	unidentified *prometheus.CounterVec
	unauthorized prometheus.Counter
	mistakes     *prometheus.CounterVec
	resets       *prometheus.CounterVec

	registerer prometheus.Registerer
	registered []prometheus.Collector
}

// New makes the metrics of a node. They read it once they are registered.
func New(n Node) *Metrics {
	return &Metrics{
		checks:   newChecks(n.Borrows),
		disk:     newDisk(),
		node:     n,
		ends:     newHoldEnds(),
		duration: newHistogram("ringlimit_check_duration_seconds", "Duration of checks that had to wait, for example for the counter's owner or replica. Other checks take about a microsecond and are not timed."),
		failures: counterBy("reason", forward.Reasons(), "ringlimit_forward_errors_total",
			"Checks that the counter's owner failed to decide, so that the on_failure setting applied. The reason label is timeout, unreachable, absent (the owner is gone), overloaded, rejected, no_owner, full (no counter memory), not_holder (the counter moved) or other. A separate series, reason=refund, counts refunds that did not reach the owner."),
		fallback: newFallbackGauge(),
		mismatches: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "ringlimit_ring_mismatches_total",
			Help: "Checks forwarded between two nodes that disagreed about which node owns which counters. A few mismatches are normal when nodes join or leave.",
		}),
		changes: counterBy("result", []string{changeMade, changeRefused}, "ringlimit_rule_changes_total",
			"Rule changes requested on this node. Each change is either applied (result=made) or rejected (result=refused). Loading a rule file that differs from the active rules counts as one change."),
		resets: counterBy("result", []string{resetDone, resetFailed}, "ringlimit_resets_total",
			"Reset requests that this node received, from a caller or another region. The result label is done or failed. Invalid requests are not counted."),
		handoffs: counterBy("direction", []string{handoffIn, handoffOut}, "ringlimit_handoff_partitions_total",
			"Ring partitions handed off to this node (direction=in) or by this node (direction=out)."),
		handoff: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "ringlimit_handoff_duration_seconds",
			Help:    "Duration of a ring partition's handoff to this node. The previous owner keeps deciding checks for most of that time.",
			Buckets: prometheus.ExponentialBuckets(1e-3, 2, 14),
		}),
		fences: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "ringlimit_fences_total",
			Help: "Times this node stopped deciding checks because it was stalled or cut off from the other nodes for over a second.",
		}),
		unauthorized: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "ringlimit_unauthorized_total",
			Help: "Requests on the HTTP, gRPC and SPOE ports that were rejected for a missing or unknown token, a token that may not check, or a missing client certificate.",
		}),
		unidentified: newUnidentified(),
		mistakes: counterBy("mistake", connectionMistakes(), "ringlimit_caller_mistakes_total",
			"Connections and requests of misconfigured callers. The mistake label is plain_to_tls, tls_to_plain, failed_handshake, unused_tls (the caller hung up after the handshake), wrong_port, wrong_path or missing_route. For advice, run ringlimit status."),
	}
}

// connectionMistakes lists the mistakes that ringlimit_unauthorized_total and ringlimit_unidentified_total do not count.
func connectionMistakes() []string {
	return []string{
		string(status.PlainToTLS), string(status.TLSToPlain), string(status.FailedHandshake), string(status.UnusedTLS),
		string(status.WrongPort), string(status.WrongPath), string(status.MissingRoute),
	}
}

func newFallbackGauge() prometheus.Gauge {
	return prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "ringlimit_fallback_active",
		Help: "1 while a counter's owner is unreachable and the on_failure setting decides checks instead.",
	})
}

func newUnidentified() *prometheus.CounterVec {
	return counterBy("reason", gate.UnidentifiedReasons(), "ringlimit_unidentified_total",
		"Requests for which /v1/authorize or the Go middleware could not identify the client. With reason=missing (no key) or reason=unusable (a repeated or invalid header), the request was rejected. With reason=shared_address, the request was counted under a proxy's IP address. This happens when the proxy is not in identity.trusted_proxies or does not send the client's address.")
}

const (
	changeMade, changeRefused = "made", "refused"
	resetDone, resetFailed    = "done", "failed"
	handoffIn, handoffOut     = "in", "out"
)

// counterBy is a counter with one label, whose series for these values begin at 0.
func counterBy(label string, values []string, name, help string) *prometheus.CounterVec {
	v := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label})
	for _, value := range values {
		v.WithLabelValues(value)
	}
	return v
}

// Collectors lists what a registerer gets.
func (m *Metrics) Collectors() []prometheus.Collector {
	return slices.Concat([]prometheus.Collector{
		m.series, nearLimit{m.series}, &m.callers, m.duration, m.failures, m.fallback, m.mismatches, m.changes, m.handoffs, m.handoff, m.fences, m.unauthorized, m.unidentified, m.mistakes, m.resets,
		holds{m.ends, m.node.Holds, m.node.Counters}, m.settled, m.ends.lost,
	}, m.disk.collectors(), m.node.collectors())
}

// Register hands everything to r, which may be nil. After an error, Unregister takes back
// what r got.
func (m *Metrics) Register(r prometheus.Registerer) error {
	if r == nil {
		return nil
	}
	m.registerer = r
	for _, c := range m.Collectors() {
		if err := r.Register(c); err != nil {
			return errors.Join(errors.New("metrics: another node uses this registerer; wrap it with a label"), err)
		}
		m.registered = append(m.registered, c)
	}
	return nil
}

// Unregister undoes Register.
func (m *Metrics) Unregister() {
	for _, c := range m.registered {
		m.registerer.Unregister(c)
	}
	m.registered = nil
}

// ForwardFailed counts a check without its owner's verdict; see forward.Observer.
func (m *Metrics) ForwardFailed(reason string) { m.failures.WithLabelValues(reason).Inc() }

// FallbackActive notes whether on_failure is answering; see forward.Observer.
func (m *Metrics) FallbackActive(active bool) { m.fallback.Set(oneIf(active)) }

// RingMismatch counts an answer by another ring; see forward.Observer.
func (m *Metrics) RingMismatch() { m.mismatches.Inc() }

// Acquired counts a partition that came; see driver.Observer.
func (m *Metrics) Acquired(took time.Duration) {
	m.handoffs.WithLabelValues(handoffIn).Inc()
	m.handoff.Observe(took.Seconds())
}

// GaveAway counts a partition that went; see driver.Observer.
func (m *Metrics) GaveAway() { m.handoffs.WithLabelValues(handoffOut).Inc() }

// Fenced counts a stop; see driver.Observer.
func (m *Metrics) Fenced() { m.fences.Inc() }

// RuleChange counts a change of rules that was asked for.
func (m *Metrics) RuleChange(err error) {
	result := changeMade
	if err != nil {
		result = changeRefused
	}
	m.changes.WithLabelValues(result).Inc()
}

// Reset counts a reset of a client.
func (m *Metrics) Reset(err error) {
	result := resetDone
	if err != nil {
		result = resetFailed
	}
	m.resets.WithLabelValues(result).Inc()
}

// Unidentified counts a request whose client an HTTP server could not identify.
func (m *Metrics) Unidentified(reason string) { m.unidentified.WithLabelValues(reason).Inc() }

// CallerRejected counts a request that a server rejected for its credentials.
func (m *Metrics) CallerRejected() { m.unauthorized.Inc() }

// CallerMistake counts a connection or request of a misconfigured caller. It ignores mistakes that have no series.
func (m *Metrics) CallerMistake(mistake status.Mistake) {
	if slices.Contains(connectionMistakes(), string(mistake)) {
		m.mistakes.WithLabelValues(string(mistake)).Inc()
	}
}
