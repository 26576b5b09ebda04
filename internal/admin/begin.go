package admin

import (
	"context"
	"net/http"
	"time"

	"github.com/go-json-experiment/json"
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
func (s *server) begin(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		refuseMethod(w, http.MethodPost)
		return
	}
	author, err := s.guard.checkWrite(r)
	var begun Begun
	if err == nil {
		ctx, cancel := context.WithTimeout(r.Context(), BeginTime)
		defer cancel()
		begun, err = s.Begin(ctx, author)
	}
	var body []byte
	if err == nil {
		body, err = json.Marshal(begun)
	}
	if err != nil {
		refuse(w, err)
		return
	}
	writeJSON(w, body)
}
