package admin

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/ringlimit/ringlimit/internal/collections/each"
)

// These headers in the response to a PUT or DELETE carry a [Confirmation]. They are absent if all members have
// stored the change.
const (
	UnconfirmedHeader    = "Ringlimit-Unconfirmed"     // "true"
	UnreachedNodesHeader = "Ringlimit-Unreached-Nodes" // percent-encoded names, separated by commas
)

// Confirmation says how far a change has spread.
type Confirmation struct {
	// Unconfirmed means that the cluster has other nodes, but none of them has stored the change.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// UnreachedNodes names the members that did not report in time that they have stored the change.
	UnreachedNodes []string `json:"unreached_nodes,omitempty"`
}

// ConfirmPath is where a POST waits until the members have stored the node's rules. The response has the headers of
// a [Confirmation].
const ConfirmPath = "/v1/confirm"

func (s *server) confirm(w http.ResponseWriter, _ *http.Request) error {
	n, err := s.node()
	if err != nil {
		return err
	}
	Confirmation(n.ConfirmRules()).setHeaders(w.Header())
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (c Confirmation) setHeaders(h http.Header) {
	if c.Unconfirmed {
		h.Set(UnconfirmedHeader, "true")
	}
	if len(c.UnreachedNodes) == 0 {
		return
	}
	names := each.Map(c.UnreachedNodes, url.PathEscape)
	h.Set(UnreachedNodesHeader, strings.Join(names, ", "))
}

// ConfirmationIn reads the headers of a response.
func ConfirmationIn(h http.Header) Confirmation {
	c := Confirmation{Unconfirmed: h.Get(UnconfirmedHeader) == "true"}
	for _, name := range strings.Fields(strings.ReplaceAll(h.Get(UnreachedNodesHeader), ",", " ")) {
		if decoded, err := url.PathUnescape(name); err == nil {
			name = decoded
		}
		c.UnreachedNodes = append(c.UnreachedNodes, name)
	}
	return c
}
