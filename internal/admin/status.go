package admin

import (
	"net/http"

	"github.com/ringlimit/ringlimit/internal/status"
)

const statusPath = "/v1/status"

// status responds with a part of the cluster's status.
func (s *server) status(part func(*status.Cluster) any) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		n, err := s.node()
		if err != nil {
			return err
		}
		c := n.Status(r.Context())
		return writePrivate(w, part(&c))
	}
}

func historyOf(c *status.Cluster) any {
	return struct {
		History []status.Change `json:"history"`
		Resets  []status.Change `json:"resets,omitempty"`
	}{c.History, c.Resets}
}
