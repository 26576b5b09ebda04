package adminfront

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/limit"
)

// DescriptorLocator is an optional interface of a [Cluster]. Without it, there is no /v1/descriptors.
type DescriptorLocator interface {
	// LocateDescriptor is Locate for one of Envoy's descriptors, written like plan=free,user=ann.
	LocateDescriptor(ctx context.Context, domain, descriptor string) (Location, error)
}

// locateDescriptor returns a handler that responds as /v1/keys/{key} does.
func locateDescriptor(cluster DescriptorLocator) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		query, err := url.ParseQuery(r.URL.RawQuery)
		if err != nil || len(query) != 2 || len(query["domain"]) != 1 || len(query["descriptor"]) != 1 {
			front.ProblemOf(&limit.InputError{Field: "query", Problem: "must have one domain and one descriptor; write it like ?domain=edge&descriptor=user=ann"}).Write(w)
			return
		}
		at, err := cluster.LocateDescriptor(r.Context(), query.Get("domain"), query.Get("descriptor"))
		if err != nil {
			front.ProblemOf(err).Write(w)
			return
		}
		writeJSON(w, appendLocation(nil, &at, time.Now()))
	}
}
