package metrics

import (
	"cmp"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/limit"
)

// Remote has the metrics of a program that uses a separate cluster. Under the names that a node uses, it counts only
// the checks that no server has decided. A sum over the servers and the programs thus has each check once. The checks
// that the program sends have a metric of their own.
type Remote struct {
	checks       *checks
	fallback     *meter.Number
	unidentified *meter.Vector
	sent         *meter.Vector
	byResult     [results]*atomic.Int64 // the series of sent
}

// A Result says what became of a check that was meant for the servers.
type Result int

// These are the results of a check.
const (
	Answered   Result = iota
	Unanswered        // no server was reachable, or none answered in time
	Rejected          // the servers do not accept the program's credentials, or its limits in code
	results
)

// NewRemote returns metrics that are not registered yet.
func NewRemote() *Remote {
	m := &Remote{checks: newChecks(false), fallback: newFallbackGauge(), unidentified: newUnidentified()}
	m.sent = counterBy("result", nil, "ringlimit_remote_checks_total",
		"Checks for which this instance needed the servers. The result label is answered, unanswered (no server decided in time) or rejected (the servers do not accept the instance's credentials or limits in code).")
	for result, label := range [results]string{Answered: "answered", Unanswered: "unanswered", Rejected: "rejected"} {
		m.byResult[result] = m.sent.With(label)
	}
	return m
}

// All returns the metrics for a registry.
func (m *Remote) All() []*meter.Metric {
	return []*meter.Metric{m.checks.series.Metric, m.checks.callers.metric(), m.fallback.Metric, m.unidentified.Metric, m.sent.Metric}
}

// Asked counts a check that was meant for the servers.
func (m *Remote) Asked(result Result) { m.byResult[result].Add(1) }

// Decided counts the verdict of a request under its most restrictive limit. If the request has only shadow limits, none is
// the most restrictive, and each is counted.
func (m *Remote) Decided(req *limit.Request, v *limit.Verdict) {
	if v.Rule != nil {
		m.count(req, v)
		return
	}
	limits := v.Limits()
	for i := range limits {
		m.count(req, &limits[i])
	}
}

func (m *Remote) count(req *limit.Request, v *limit.Verdict) {
	outcome := outcomeOf(algorithm.RuleOf(v.Rule), v.Allowed)
	// The series is found by its labels, because each stream of the client has its own copies of the rules.
	m.checks.series.of(m.checks.labelsOf(algorithm.RuleOf(v.Rule), outcome, v.Source)).inc(0)
	if req.Limit != nil && v.Rule.Tier == limit.CallerTier {
		m.checks.callers.of(cmp.Or(req.Limit.Label, req.Limit.Name)).inc(outcome, v.Source, 0)
	}
}

// SetFallback says whether on_failure decides because no server answers.
func (m *Remote) SetFallback(active bool) { m.fallback.Store(int64(oneIf(active))) }

// Unidentified counts a request whose client is unknown.
func (m *Remote) Unidentified(reason string) { m.unidentified.With(reason).Add(1) }
