package meter

import (
	"compress/gzip"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// A Gatherer is a source of metrics. It has the same method as prometheus.Gatherer.
type Gatherer interface {
	Gather() ([]*dto.MetricFamily, error)
}

// Handler serves the metrics of the sources in the format that the scraper asks for. If several sources have a metric
// with the same name, the first source provides it.
func Handler(sources ...Gatherer) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		families, err := gather(sources)
		if err != nil {
			http.Error(w, "cannot gather the metrics: "+err.Error(), http.StatusInternalServerError)
			return
		}
		format := expfmt.NegotiateAccept(r.Header, expfmt.NewFormat(expfmt.TypeProtoDelim), expfmt.NewFormat(expfmt.TypeTextPlain))
		w.Header().Set("Content-Type", string(format))
		var body io.Writer = w
		if acceptsGzip(r) {
			w.Header().Set("Content-Encoding", "gzip")
			compressor := gzip.NewWriter(w)
			defer func() { _ = compressor.Close() }() // an error means that the scraper has gone
			body = compressor
		}
		encoder := expfmt.NewEncoder(body, format)
		for _, family := range families {
			if encoder.Encode(family) != nil {
				return // the scraper has gone
			}
		}
	})
}

func gather(sources []Gatherer) ([]*dto.MetricFamily, error) {
	var all []*dto.MetricFamily
	seen := map[string]bool{}
	for _, source := range sources {
		families, err := source.Gather()
		if err != nil {
			return nil, err
		}
		for _, family := range families {
			if !seen[family.GetName()] {
				seen[family.GetName()] = true
				all = append(all, family)
			}
		}
	}
	return all, nil
}

func acceptsGzip(r *http.Request) bool {
	for coding := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		name, parameters, _ := mime.ParseMediaType(coding)
		if name == "gzip" {
			weight, err := strconv.ParseFloat(parameters["q"], 64)
			return err != nil || weight > 0
		}
	}
	return false
}
