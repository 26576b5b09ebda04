package envoyfront

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/files/textfile"
	"github.com/ringlimit/ringlimit/internal/front/access"
)

const maxBody = 1 << 20

// JSON returns a handler that accepts and returns the protocol's messages as JSON, with any HTTP
// method. The status is 200, or 429 for a denial. Errors are plain text. The gate may be nil.
func (s *Service) JSON(gate *access.Gate) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		allow := func(_ context.Context, needed access.Right) error {
			return gate.Allow(access.CallerOf(r.Header.Values, r.TLS), needed)
		}
		if err := allow(r.Context(), access.Check); err != nil {
			problem := s.failed(err)
			http.Error(w, problem.Detail, problem.Status)
			return
		}
		in, err := readJSON(w, r)
		if err != nil {
			http.Error(w, fmt.Sprintf("body: is not a JSON RateLimitRequest of at most %d bytes: %.200v", maxBody, err), http.StatusBadRequest)
			return
		}
		out, problem := s.answer(r.Context(), time.Now(), in, allow)
		if problem != nil {
			http.Error(w, problem.Detail, problem.Status)
			return
		}
		body, _ := protojson.Marshal(out) // no error: all its texts are UTF-8
		w.Header().Set("Content-Type", "application/json")
		if out.OverallCode == rls.RateLimitResponse_OVER_LIMIT {
			w.WriteHeader(http.StatusTooManyRequests)
		}
		w.Write(body)
	})
}

// readJSON reads the body of a request. It checks the limits on size and counts before it decodes the body.
func readJSON(w http.ResponseWriter, r *http.Request) (*rls.RateLimitRequest, error) {
	if r.ContentLength > maxBody {
		w.Header().Set("Connection", "close") // otherwise the server would wait for the body before it responds
		return nil, &http.MaxBytesError{Limit: maxBody}
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if err != nil {
		return nil, err
	}
	body, err = textfile.Decode(body)
	if err != nil {
		return nil, err
	}
	if err := checkJSONCounts(body); err != nil {
		return nil, err
	}
	in := new(rls.RateLimitRequest)
	return in, protojson.Unmarshal(body, in)
}

// ListHashedLimits writes one line for each limit of a domain, in the format of /rlconfig in Envoy's rate limit
// service. The Hasher replaces the values. If it is nil, only credentials are hidden.
func ListHashedLimits(w io.Writer, name string, d *descriptor.Domain, h descriptor.Hasher) {
	for e := range d.Entries() {
		if e.Limit == nil {
			continue
		}
		rate := e.Limit.Told()
		fmt.Fprintf(w, "%s.%s: unit=%s requests_per_unit=%d, shadow_mode: %t, quota_mode: %t", name, e.HashedName(h), units[rate.Unit], rate.Requests, e.ShadowMode, e.QuotaMode)
		if rate.Multiplier > 1 {
			fmt.Fprintf(w, ", unit_multiplier: %d", rate.Multiplier)
		}
		fmt.Fprintln(w)
	}
}
