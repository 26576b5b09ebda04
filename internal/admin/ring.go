package admin

import (
	"fmt"
	"net/http"

	"github.com/go-json-experiment/json"

	"github.com/ringlimit/ringlimit/internal/front/respond"
)

// Ring says who owns and who holds each partition, as one node sees it. The partitions are read
// one after the other, so they may differ by a moment.
type Ring struct {
	Node        string   // ID of the node that reports this
	Fingerprint uint64   // equal for nodes that place all counters alike
	Members     []string // IDs of the nodes in the ring, sorted
	Partitions  []Partition
}

// Partition is a partition as /v1/ring shows it.
type Partition struct {
	Partition int    `json:"partition"`
	Phase     string `json:"phase"`   // of this node: none, acquiring, holding or released
	Owner     string `json:"owner"`   // the node that should hold the partition; empty while no node serves
	Holder    string `json:"holder"`  // the node that holds it, as far as this node knows; empty if it does not know
	Standby   string `json:"standby"` // the node that replicates this node's counters; empty unless this node holds the partition
	Copied    bool   `json:"copied"`  // this node has a replica for the holder
	Seeded    bool   `json:"seeded"`  // the standby has a complete replica
}

// ringResponse is the body of GET /v1/ring. The totals show how far counters have moved: when
// nothing is incoming or outgoing, the transfer is complete.
type ringResponse struct {
	Node        string         `json:"node"`
	Fingerprint string         `json:"fingerprint"`
	Members     []string       `json:"members"`
	Phases      map[string]int `json:"phases"`
	Incoming    int            `json:"incoming"`  // owned, but not held yet
	Outgoing    int            `json:"outgoing"`  // held or not yet acknowledged, but owned by another node
	Unguarded   int            `json:"unguarded"` // held without a complete replica elsewhere
	Partitions  []Partition    `json:"partitions"`
}

func (s *server) ring(w http.ResponseWriter, _ *http.Request) {
	ring, err := s.Cluster.Ring()
	var body []byte
	if err == nil {
		body, err = json.Marshal(newRingResponse(&ring), json.Deterministic(true))
	}
	if err != nil {
		respond.ProblemOf(err).Write(w)
		return
	}
	writeJSON(w, body)
}

func newRingResponse(r *Ring) *ringResponse {
	a := &ringResponse{
		Node:        r.Node,
		Fingerprint: fmt.Sprintf("%016x", r.Fingerprint),
		Members:     r.Members,
		Phases:      map[string]int{"none": 0, "acquiring": 0, "holding": 0, "released": 0},
		Partitions:  r.Partitions,
	}
	for _, p := range r.Partitions {
		a.Phases[p.Phase]++
		decides, owns := p.Phase == "holding", p.Owner == r.Node
		if owns && !decides {
			a.Incoming++
		}
		if !owns && (decides || p.Phase == "released") {
			a.Outgoing++
		}
		if decides && !p.Seeded {
			a.Unguarded++
		}
	}
	return a
}
