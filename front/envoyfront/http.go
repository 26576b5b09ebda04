package envoyfront

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/ringlimit/ringlimit/front/access"
	"github.com/ringlimit/ringlimit/internal/textfile"
	"github.com/ringlimit/ringlimit/rules/descriptor"
)

const maxBody = 1 << 20

// JSON returns a handler that takes and gives the protocol's messages as JSON, by any method: 200, or 429
// for a refusal. Errors are plain text. gate may be nil.
func (s *Service) JSON(gate *access.Gate) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in rls.RateLimitRequest
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
		if err == nil {
			body, err = textfile.Decode(body)
		}
		if err == nil {
			err = protojson.Unmarshal(body, &in)
		}
		if err != nil {
			http.Error(w, fmt.Sprintf("body: is no RateLimitRequest in JSON of at most %d bytes: %.200v", maxBody, err), http.StatusBadRequest)
			return
		}
		out, problem := s.answer(r.Context(), time.Now(), &in, func(_ context.Context, needed access.Right) error {
			return gate.Allow(access.CallerOf(r.Header.Values, r.TLS), needed)
		})
		if problem != nil {
			http.Error(w, problem.Detail, problem.Status)
			return
		}
		body, _ = protojson.Marshal(out) // no error: all its texts are UTF-8
		w.Header().Set("Content-Type", "application/json")
		if out.OverallCode == rls.RateLimitResponse_OVER_LIMIT {
			w.WriteHeader(http.StatusTooManyRequests)
		}
		w.Write(body)
	})
}

// ListLimits writes a line for each limit of a domain, as /rlconfig of Envoy's service has them.
func ListLimits(w io.Writer, name string, d *descriptor.Domain) {
	for e := range d.Entries() {
		if e.Limit == nil {
			continue
		}
		rate := e.Limit.Told()
		fmt.Fprintf(w, "%s.%s: unit=%s requests_per_unit=%d, shadow_mode: %t, quota_mode: %t", name, e.Name(), units[rate.Unit], rate.Requests, e.ShadowMode, e.QuotaMode)
		if rate.Multiplier > 1 {
			fmt.Fprintf(w, ", unit_multiplier: %d", rate.Multiplier)
		}
		fmt.Fprintln(w)
	}
}
