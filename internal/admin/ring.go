package admin

import (
	"fmt"
	"net/http"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/membership"
)

// Partition is a partition as /v1/ring shows it.
type Partition struct {
	Partition int               `json:"partition"`
	Phase     string            `json:"phase"`   // of this node: none, acquiring, holding or released
	Owner     membership.NodeID `json:"owner"`   // the node that should hold the partition; empty while no node serves
	Holder    membership.NodeID `json:"holder"`  // the node that holds it, as far as this node knows; empty if it does not know
	Standby   membership.NodeID `json:"standby"` // the node that replicates this node's counters; empty unless this node holds the partition
	Copied    bool              `json:"copied"`  // this node has a replica for the holder
	Seeded    bool              `json:"seeded"`  // the standby has a complete replica
}

// Ring is the body of GET /v1/ring. The totals show how far counters have moved: when
// nothing is incoming or outgoing, the transfer is complete.
type Ring struct {
	Node        string              `json:"node"`
	Fingerprint string              `json:"fingerprint"` // equal for nodes that place all counters alike
	Members     []membership.NodeID `json:"members"`     // the nodes in the ring, sorted
	Phases      map[string]int      `json:"phases"`
	Incoming    int                 `json:"incoming"`  // owned, but not held yet
	Outgoing    int                 `json:"outgoing"`  // held or not yet acknowledged, but owned by another node
	Unguarded   int                 `json:"unguarded"` // held without a complete replica elsewhere
	Partitions  []Partition         `json:"partitions"`
}

// ring reads the partitions one after the other, so they may differ by a moment while the ring changes.
func (s *server) ring(w http.ResponseWriter, _ *http.Request) error {
	n, err := s.node()
	if err != nil {
		return err
	}
	owners := membership.NewView(n.Members()).Owners()
	return writeJSON(w, newRingResponse(n.Name(), n.RingFingerprint(), owners, n.Partitions()))
}

func newRingResponse(self string, fingerprint uint64, owners []membership.NodeID, partitions []node.PartitionInfo) *Ring {
	ring := &Ring{
		Node:        self,
		Fingerprint: fmt.Sprintf("%016x", fingerprint),
		Members:     owners,
		Phases:      map[string]int{"none": 0, "acquiring": 0, "holding": 0, "released": 0},
	}
	for _, p := range partitions {
		ring.add(Partition(p))
	}
	return ring
}

func (r *Ring) add(p Partition) {
	r.Partitions = append(r.Partitions, p)
	r.Phases[p.Phase]++
	decides := p.Phase == "holding"
	owns := string(p.Owner) == r.Node
	if owns && !decides {
		r.Incoming++
	}
	if !owns && (decides || p.Phase == "released") {
		r.Outgoing++
	}
	if decides && !p.Seeded {
		r.Unguarded++
	}
}
