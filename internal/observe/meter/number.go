package meter

import (
	"sync"
	"sync/atomic"
	"time"
)

// A Number is a metric without labels that stores its value.
type Number struct {
	*Metric
	atomic.Int64
}

// NewCounter returns a counter that starts at 0.
func NewCounter(name, help string) *Number {
	n, since := new(Number), time.Now()
	n.Metric = Counters(name, help, nil, func(s *Scrape) { s.AddSince(since, float64(n.Load())) })
	return n
}

// NewGauge returns a gauge that starts at 0.
func NewGauge(name, help string) *Number {
	n := new(Number)
	n.Metric = GaugeFunc(name, help, func() float64 { return float64(n.Load()) })
	return n
}

// A Vector is a metric with one label that stores the values of its series.
type Vector struct {
	*Metric
	series sync.Map // from the label's value to *element
}

type element struct {
	value atomic.Int64
	since time.Time
}

// NewCounterVector returns a counter that has no series yet.
func NewCounterVector(name, help, label string) *Vector {
	v := new(Vector)
	v.Metric = Counters(name, help, []string{label}, v.addSeries)
	return v
}

// NewGaugeVector returns a gauge that has no series yet.
func NewGaugeVector(name, help, label string) *Vector {
	v := new(Vector)
	v.Metric = Gauges(name, help, []string{label}, v.addSeries)
	return v
}

// With returns the value of the series with this label. A new series starts at 0.
func (v *Vector) With(label string) *atomic.Int64 {
	series, ok := v.series.Load(label)
	if !ok {
		series, _ = v.series.LoadOrStore(label, &element{since: time.Now()})
	}
	return &series.(*element).value
}

func (v *Vector) addSeries(s *Scrape) {
	for label, series := range v.series.Range {
		e := series.(*element)
		s.AddSince(e.since, float64(e.value.Load()), label.(string))
	}
}
