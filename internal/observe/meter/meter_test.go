package meter

import (
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// ourSample returns a registry with each kind of metric.
func ourSample() *Registry {
	counter, gauge := NewCounter("c_total", "A\ncounter."), NewGauge("b", "A gauge.")
	counter.Add(3)
	gauge.Store(-2)
	vector := NewCounterVector("a_total", "A vector.", "file")
	vector.With("z").Add(1)
	vector.With(`a"b`)
	histogram := NewHistogram("h_seconds", "A histogram.", time.Millisecond, 14)
	histogram.Observe(time.Second)
	read := Gauges("r", "Read.", []string{"z", "a"}, func(s *Scrape) {
		s.Add(0.5, "1", "2")
		s.Add(7, "2", "")
	})
	function := CounterFunc("f_total", "A function.", func() float64 { return 9 })
	empty := NewGaugeVector("empty", "No series.", "file")
	return NewRegistry(counter.Metric, gauge.Metric, vector.Metric, histogram.Metric, read, function, empty.Metric)
}

// theirSample is ourSample, made with Prometheus's client library.
func theirSample() *prometheus.Registry {
	counter := prometheus.NewCounter(prometheus.CounterOpts{Name: "c_total", Help: "A\ncounter."})
	counter.Add(3)
	gauge := prometheus.NewGauge(prometheus.GaugeOpts{Name: "b", Help: "A gauge."})
	gauge.Set(-2)
	vector := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "a_total", Help: "A vector."}, []string{"file"})
	vector.WithLabelValues("z").Inc()
	vector.WithLabelValues(`a"b`)
	histogram := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "h_seconds", Help: "A histogram.", Buckets: prometheus.ExponentialBuckets(1e-3, 2, 14),
	})
	histogram.Observe(1)
	read := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "r", Help: "Read."}, []string{"z", "a"})
	read.WithLabelValues("1", "2").Set(0.5)
	read.WithLabelValues("2", "").Set(7)
	function := prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "f_total", Help: "A function."}, func() float64 { return 9 })
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(counter, gauge, vector, histogram, read, function)
	return registry
}

func scrape(handler http.Handler, header, value string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest("GET", "/metrics", nil), httptest.NewRecorder()
	r.Header.Set(header, value)
	handler.ServeHTTP(w, r)
	return w
}

// The bubble gives both samples the same time of creation, which the protobuf format includes.
func TestHandlerAnswersAsPrometheusDoes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ours, theirs := Handler(ourSample()), promhttp.HandlerFor(theirSample(), promhttp.HandlerOpts{})
		for _, accept := range []string{
			"", "*/*", "application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5",
			"application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited",
		} {
			got, want := scrape(ours, "Accept", accept), scrape(theirs, "Accept", accept)
			if got, want := got.Header().Get("Content-Type"), want.Header().Get("Content-Type"); got != want {
				t.Errorf("Accept %q: the type is %q, want %q", accept, got, want)
			}
			if got.Body.String() != want.Body.String() {
				t.Errorf("Accept %q: got\n%q\nwant\n%q", accept, got.Body, want.Body)
			}
		}
	})
}

func TestHandlerCompressesOnRequest(t *testing.T) {
	handler := Handler(ourSample())
	plain := scrape(handler, "Accept-Encoding", "").Body.String()
	for accepted, want := range map[string]bool{"gzip": true, "br, GZIP;q=0.5": true, "gzip;q=0": false, "identity": false, ";,": false} {
		response := scrape(handler, "Accept-Encoding", accepted)
		if got := response.Header().Get("Content-Encoding") == "gzip"; got != want {
			t.Fatalf("%q: compressed = %v, want %v", accepted, got, want)
		}
		var body io.Reader = response.Body
		if want {
			var err error
			if body, err = gzip.NewReader(body); err != nil {
				t.Fatal(err)
			}
		}
		if text, err := io.ReadAll(body); err != nil || string(text) != plain {
			t.Errorf("%q: got %q, %v", accepted, text, err)
		}
	}
}

func TestHandlerTakesEachMetricFromItsFirstSource(t *testing.T) {
	constant := func(name string, value float64) *Metric { return GaugeFunc(name, "", func() float64 { return value }) }
	handler := Handler(NewRegistry(constant("both", 1)), NewRegistry(constant("both", 2), constant("second", 2)))
	body := scrape(handler, "Accept", "").Body.String()
	if !strings.Contains(body, "\nboth 1\n") || strings.Contains(body, "\nboth 2\n") || !strings.Contains(body, "\nsecond 2\n") {
		t.Errorf("got:\n%s", body)
	}
}

func TestHandlerReportsASourceThatFails(t *testing.T) {
	broken := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return nil, errors.New("no disk") })
	response := scrape(Handler(ourSample(), broken), "Accept-Encoding", "gzip")
	if response.Code != http.StatusInternalServerError || !strings.Contains(response.Body.String(), "no disk") {
		t.Errorf("got %d %q", response.Code, response.Body)
	}
}

func TestANameIsFreeOnlyAfterUnregister(t *testing.T) {
	first, second := NewGauge("g", "").Metric, NewGauge("g", "").Metric
	registry := NewRegistry(first)
	registry.Unregister(first)
	registry.Register(second)
	registry.Unregister(first)
	defer func() {
		if recover() == nil {
			t.Error("two metrics have the same name")
		}
	}()
	registry.Register(first)
}
