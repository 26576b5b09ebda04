package admin

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/node"
)

// BeginTime is how long the response to POST /v1/begin may take.
const BeginTime = 30 * time.Second

// Begun is the body of the response to POST /v1/begin.
type Begun struct {
	Node    string   `json:"node"`    // ID of the node that has begun to serve
	Members []string `json:"members"` // IDs of all members that it knows, sorted
}

// begin has the node serve without the nodes that it waits for. That admits again what only they
// know, so it is guarded like a change of rules.
func (s *server) begin(w http.ResponseWriter, r *http.Request) error {
	author, err := s.guard.authorOf(r)
	if err != nil {
		return err
	}
	n, err := s.node()
	if err != nil {
		return err
	}
	s.audit.Info("received the command to start serving without the missing nodes", "by", author)
	if err := awaitBegin(r.Context(), n.Begin); err != nil {
		return err
	}
	begun := Begun{Node: n.Name()}
	for _, m := range n.Members() {
		begun.Members = append(begun.Members, string(m.ID))
	}
	return writeJSON(w, begun)
}

// awaitBegin gives begin at most BeginTime, and returns the response if it fails.
func awaitBegin(ctx context.Context, begin func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, BeginTime)
	defer cancel()
	err := begin(ctx)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, node.ErrLeft):
		return front.NewProblem(http.StatusServiceUnavailable, "", "the node has left its cluster; try another node")
	case ctx.Err() != nil:
		return front.NewProblem(http.StatusServiceUnavailable, "", err.Error())
	}
	return front.NewProblem(http.StatusConflict, "", err.Error())
}
