package admin

import (
	"net/http"
	"net/url"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/limit"
)

// locateDescriptor responds as /v1/keys/{key} does.
func (s *server) locateDescriptor(w http.ResponseWriter, r *http.Request) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil || len(query) != 2 || len(query["domain"]) != 1 || len(query["descriptor"]) != 1 {
		respond.ProblemOf(&limit.InputError{Field: "query", Problem: "must have one domain and one descriptor; write it like ?domain=edge&descriptor=user=ann"}).Write(w)
		return
	}
	at, err := s.Cluster.LocateDescriptor(r.Context(), query.Get("domain"), query.Get("descriptor"))
	if err != nil {
		respond.ProblemOf(err).Write(w)
		return
	}
	writeJSON(w, locationJSON(&at, time.Now()))
}
