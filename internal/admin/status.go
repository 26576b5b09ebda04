package admin

import (
	"net/http"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/status"
)

const statusPath = "/v1/status"

// status responds with a part of the cluster's status.
func (s *server) status(part func(*status.Cluster) any) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		return s.answer(w, func(n *node.Node) (any, error) { return part(new(n.Status(r.Context()))), nil })
	}
}

func historyOf(c *status.Cluster) any {
	return struct {
		History []status.Change `json:"history"`
		Resets  []status.Change `json:"resets,omitempty"`
	}{c.History, c.Resets}
}
