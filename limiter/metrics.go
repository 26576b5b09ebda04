package limiter

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"
)

// metricsHandler serves the metrics in the format that the scraper asks for. Importing package promhttp instead would
// add 300 kB to every program, even if the program never calls [Limiter.Admin].
func metricsHandler(metrics prometheus.Gatherer) http.HandlerFunc {
	formats := []expfmt.Format{
		expfmt.NewFormat(expfmt.TypeProtoDelim),
		expfmt.NewFormat(expfmt.TypeProtoText),
		expfmt.NewFormat(expfmt.TypeProtoCompact),
		expfmt.NewFormat(expfmt.TypeTextPlain),
	}
	return func(w http.ResponseWriter, r *http.Request) {
		families, err := metrics.Gather()
		if err != nil {
			http.Error(w, "cannot gather the metrics: "+err.Error(), http.StatusInternalServerError)
			return
		}
		format := expfmt.NegotiateAccept(r.Header, formats...)
		w.Header().Set("Content-Type", string(format))
		encoder := expfmt.NewEncoder(w, format)
		for _, family := range families {
			if err := encoder.Encode(family); err != nil {
				panic(http.ErrAbortHandler) // so that the scraper does not take a part for the whole
			}
		}
	}
}
