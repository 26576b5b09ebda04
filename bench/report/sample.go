// Package report is the arithmetic on what was measured, and how it is told.
package report

import (
	"time"

	"github.com/ringlimit/ringlimit/bench/load"
)

// Sample is what one rival did in one cell in one round.
type Sample struct {
	Checks int64         `json:"checks"`
	Took   time.Duration `json:"took_ns"`
	P50    time.Duration `json:"p50_ns"`
	P99    time.Duration `json:"p99_ns"`
	Client time.Duration `json:"client_cpu_ns"` // processor time of the process that asks
	Server time.Duration `json:"server_cpu_ns"` // of all others
}

// Metric is a figure of a sample.
type Metric func(Sample) float64

// Figures of a sample. Times are in microseconds.
func Rate(s Sample) float64      { return float64(s.Checks) / s.Took.Seconds() }
func P50(s Sample) float64       { return Micros(s.P50) }
func P99(s Sample) float64       { return Micros(s.P99) }
func ClientCPU(s Sample) float64 { return Micros(s.Client) / float64(s.Checks) }
func ServerCPU(s Sample) float64 { return Micros(s.Server) / float64(s.Checks) }

// Place is where a sample belongs.
type Place struct {
	Rival string
	load.Cell
}

// Results is what was measured in a run.
type Results struct {
	rounds  int
	samples map[Place][]*Sample // by round; nil: none
	failed  map[Place]string
	absent  map[string]string
}

// NewResults is for so many rounds.
func NewResults(rounds int) *Results {
	return &Results{
		rounds: rounds, samples: map[Place][]*Sample{}, failed: map[Place]string{},
		absent: map[string]string{},
	}
}

// Add takes a sample.
func (r *Results) Add(round int, at Place, s Sample) {
	if r.samples[at] == nil {
		r.samples[at] = make([]*Sample, r.rounds)
	}
	r.samples[at][round] = &s
}

// Fail gives a place up: what was measured there before does not count either.
func (r *Results) Fail(at Place, why string) { r.failed[at] = why }

// Failed says why a place was given up.
func (r *Results) Failed(at Place) (why string, failed bool) {
	why, failed = r.failed[at]
	return why, failed
}

// Absent notes why a rival cannot be had.
func (r *Results) Absent(rival, why string) { r.absent[rival] = why }

// WhyAbsent is what Absent noted.
func (r *Results) WhyAbsent(rival string) (why string, absent bool) {
	why, absent = r.absent[rival]
	return why, absent
}

// at are the samples of a place, by round; none if it failed.
func (r *Results) at(p Place) []*Sample {
	if _, failed := r.failed[p]; failed {
		return nil
	}
	return r.samples[p]
}

// Figure is a metric's over the rounds; false when there is no sample.
func (r *Results) Figure(p Place, m Metric) (Figure, bool) {
	var values []float64
	for _, s := range r.at(p) {
		if s != nil {
			values = append(values, m(*s))
		}
	}
	if len(values) == 0 {
		return Figure{}, false
	}
	return FigureOf(values), true
}

// Ratio is the median of the rounds' ratios of checks a second: what slowed a whole round
// slowed both. It is false if no round has both.
func (r *Results) Ratio(ours, peer Place) (Figure, bool) {
	var ratios []float64
	theirs := r.at(peer)
	for round, s := range r.at(ours) {
		if s != nil && theirs != nil && theirs[round] != nil {
			ratios = append(ratios, Rate(*s)/Rate(*theirs[round]))
		}
	}
	if len(ratios) == 0 {
		return Figure{}, false
	}
	return FigureOf(ratios), true
}
