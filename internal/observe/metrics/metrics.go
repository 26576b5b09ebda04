// Package metrics counts what a node does, and shows it to Prometheus. No label has a
// client's key.
//
// A series is shown from 0 on as soon as it is known that there may be one: Prometheus
// takes the first value that it sees for no increase, and would miss a burst of refusals
// that a series begins with.
package metrics

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/status"
)

// Metrics are those of one node. It is the observer of the node's parts: a
// forward.Observer, driver.Observer and disk.Observer.
type Metrics struct {
	*checks
	*disk
	node         Node
	duration     *meter.Histogram
	failures     *meter.Vector
	fallback     *meter.Number
	mismatches   *meter.Number
	changes      *meter.Vector
	handoffs     *meter.Vector
	handoff      *meter.Histogram
	fences       *meter.Number
	unidentified *meter.Vector
	unauthorized *meter.Number
	mistakes     *meter.Vector
	resets       *meter.Vector
	settlesLost  *meter.Number

	holdsSettled, holdsExpired counter // of this node's requests
}

// New makes the metrics of a node. They read it once they are registered.
func New(n Node) *Metrics {
	return &Metrics{
		checks: newChecks(n.Borrows),
		disk:   newDisk(),
		node:   n,
		settlesLost: meter.NewCounter("ringlimit_settles_lost_total",
			"Holds whose final cost may not have been counted. This node tried for at least a minute to report the cost, but the counter's owner did not answer."),
		duration: meter.NewHistogram("ringlimit_check_duration_seconds",
			"Duration of checks that had to wait, for example for the counter's owner or replica. Other checks take about a microsecond and are not timed.",
			25*time.Microsecond, 13),
		failures: counterBy("reason", forward.Reasons(), "ringlimit_forward_errors_total",
			"Checks that the counter's owner failed to decide, so that the on_failure setting applied. The reason label is timeout, unreachable, absent (the owner is gone), overloaded, rejected, no_owner, full (no counter memory), not_holder (the counter moved) or other. A separate series, reason=refund, counts refunds that did not reach the owner."),
		fallback: newFallbackGauge(),
		mismatches: meter.NewCounter("ringlimit_ring_mismatches_total",
			"Checks forwarded between two nodes that disagreed about which node owns which counters. A few mismatches are normal when nodes join or leave."),
		changes: counterBy("result", []string{changeMade, changeRefused}, "ringlimit_rule_changes_total",
			"Rule changes requested on this node. Each change is either applied (result=made) or rejected (result=refused). Loading a rule file that differs from the active rules counts as one change."),
		resets: counterBy("result", []string{resetDone, resetFailed}, "ringlimit_resets_total",
			"Reset requests that this node received, from a caller or another region. The result label is done or failed. Invalid requests are not counted."),
		handoffs: counterBy("direction", []string{handoffIn, handoffOut}, "ringlimit_handoff_partitions_total",
			"Ring partitions handed off to this node (direction=in) or by this node (direction=out)."),
		handoff: meter.NewHistogram("ringlimit_handoff_duration_seconds",
			"Duration of a ring partition's handoff to this node. The previous owner keeps deciding checks for most of that time.",
			time.Millisecond, 14),
		fences: meter.NewCounter("ringlimit_fences_total",
			"Times this node stopped deciding checks because it was stalled or cut off from the other nodes for over a second."),
		unauthorized: meter.NewCounter("ringlimit_unauthorized_total",
			"Requests on the HTTP, gRPC and SPOE ports that were rejected for a missing or unknown token, a token that may not check, or a missing client certificate."),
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

func newFallbackGauge() *meter.Number {
	return meter.NewGauge("ringlimit_fallback_active",
		"1 while a counter's owner is unreachable and the on_failure setting decides checks instead.")
}

func newUnidentified() *meter.Vector {
	return counterBy("reason", gate.UnidentifiedReasons(), "ringlimit_unidentified_total",
		"Requests for which /v1/authorize or the Go middleware could not identify the client. With reason=missing (no key) or reason=unusable (a repeated or invalid header), the request was rejected. With reason=shared_address, the request was counted under a proxy's IP address. This happens when the proxy is not in identity.trusted_proxies or does not send the client's address.")
}

const (
	changeMade, changeRefused = "made", "refused"
	resetDone, resetFailed    = "done", "failed"
	handoffIn, handoffOut     = "in", "out"
)

// counterBy is a counter with one label, whose series for these values begin at 0.
func counterBy(label string, values []string, name, help string) *meter.Vector {
	v := meter.NewCounterVector(name, help, label)
	for _, value := range values {
		v.With(value)
	}
	return v
}

// All returns the metrics for a registry.
func (m *Metrics) All() []*meter.Metric {
	own := []*meter.Metric{
		m.series.Metric, m.nearLimit(), m.callers.metric(), m.duration.Metric, m.failures.Metric, m.fallback.Metric,
		m.mismatches.Metric, m.changes.Metric, m.handoffs.Metric, m.handoff.Metric, m.fences.Metric, m.unauthorized.Metric,
		m.unidentified.Metric, m.mistakes.Metric, m.resets.Metric, m.settled.Metric,
	}
	return slices.Concat(own, m.holdMetrics(), m.disk.metrics(), m.node.metrics())
}

// Forwarded times a check that another node decided; see forward.Observer.
func (m *Metrics) Forwarded(took time.Duration) { m.duration.Observe(took) }

// Waited times a check of this node that had to wait here; see forward.Observer.
func (m *Metrics) Waited(took time.Duration) { m.duration.Observe(took) }

// ForwardFailed counts a check without its owner's verdict; see forward.Observer.
func (m *Metrics) ForwardFailed(reason string) { m.failures.With(reason).Add(1) }

// FallbackActive notes whether on_failure is answering; see forward.Observer.
func (m *Metrics) FallbackActive(active bool) { m.fallback.Store(int64(oneIf(active))) }

// RingMismatch counts an answer by another ring; see forward.Observer.
func (m *Metrics) RingMismatch() { m.mismatches.Add(1) }

// Acquired counts a partition that came; see driver.Observer.
func (m *Metrics) Acquired(took time.Duration) {
	m.handoffs.With(handoffIn).Add(1)
	m.handoff.Observe(took)
}

// GaveAway counts a partition that went; see driver.Observer.
func (m *Metrics) GaveAway() { m.handoffs.With(handoffOut).Add(1) }

// Fenced counts a stop; see driver.Observer.
func (m *Metrics) Fenced() { m.fences.Add(1) }

// RuleChange counts a change of rules that was asked for.
func (m *Metrics) RuleChange(err error) {
	result := changeMade
	if err != nil {
		result = changeRefused
	}
	m.changes.With(result).Add(1)
}

// Reset counts a reset of a client.
func (m *Metrics) Reset(err error) {
	result := resetDone
	if err != nil {
		result = resetFailed
	}
	m.resets.With(result).Add(1)
}

// Unidentified counts a request whose client an HTTP server could not identify.
func (m *Metrics) Unidentified(reason string) { m.unidentified.With(reason).Add(1) }

// CallerMistake counts a connection or request of a misconfigured caller. It ignores mistakes that have no series.
func (m *Metrics) CallerMistake(mistake status.Mistake) {
	switch {
	case mistake == status.WrongCredentials:
		m.unauthorized.Add(1)
	case slices.Contains(connectionMistakes(), string(mistake)):
		m.mistakes.With(string(mistake)).Add(1)
	}
}
