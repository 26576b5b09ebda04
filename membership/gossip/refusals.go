package gossip

import (
	"log/slog"
	"net"
	"time"

	"github.com/ringlimit/ringlimit/internal/logging/logonce"
)

// refusals logs that this node and another cannot be in one cluster: once, because they will try
// again every few seconds.
type refusals struct {
	log    *slog.Logger
	logged logonce.Lines
}

// tell logs why the node at a gossip address does not fit.
func (r *refusals) tell(addr string, why *reason) {
	if r.logged.IsNew(hostOf(addr)+" "+why.text, time.Now()) {
		r.log.Error("this node and another node refused each other", "reason", addr+" "+why.text)
	}
}

// tellOfCaller is tell for a node that has connected to this one, from a port that says nothing.
func (r *refusals) tellOfCaller(addr string, why *reason) { r.tell(hostOf(addr), why) }

func hostOf(addr string) string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	return host
}
