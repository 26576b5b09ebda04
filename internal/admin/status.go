package admin

import (
	"net/http"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/status"
)

const statusPath = "/v1/status"

// status responds with a part of the cluster's status.
func (s *server) status(part func(*status.Cluster) any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		c, err := s.Status(r.Context())
		var body []byte
		if err == nil {
			body, err = json.Marshal(part(&c), jsontext.AllowInvalidUTF8(true))
		}
		if err != nil {
			refuse(w, err)
			return
		}
		w.Header().Set("Cache-Control", "no-store") // it has clients' keys
		writeJSON(w, body)
	}
}

func historyOf(c *status.Cluster) any {
	return struct {
		History []status.Change `json:"history"`
		Resets  []status.Change `json:"resets,omitempty"`
	}{c.History, c.Resets}
}
