// Package ring says which node owns each partition of the key space, and which
// would own it if that node were gone. A Ring is immutable: a pure function of parameters
// and members, and published whole. Where partitions go, and that few of them move when the
// members change, is the work of the library buraksezer/consistent.
package ring

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/ringlimit/ringlimit/membership"
)

// none marks a partition without an owner or standby.
const none = -1

// Ring is the compiled table. All methods are safe for concurrent use.
type Ring struct {
	nodes       []membership.NodeID // sorted
	owner       []int32             // by partition, index into nodes
	fingerprint uint64
	builder     *Builder
	standby     []atomic.Pointer[[]int32] // by owner; see Standby
	making      sync.Mutex                // held to fill standby, so that callers who come together do the work once
}

// New builds the ring of these members, in any order; one named twice counts
// once. Without members every partition is without an owner. The error names
// the parameter at fault. A Builder makes further rings faster.
func New(p Params, ids []membership.NodeID) (*Ring, error) { return NewBuilder(p).Ring(ids) }

// fingerprint prefixes each id with its length: without it "ab","c" and
// "a","bc" would be one ring.
func fingerprint(p Params, nodes []membership.NodeID) uint64 {
	b := binary.LittleEndian.AppendUint64(nil, p.Placement())
	for _, id := range nodes {
		b = binary.AppendUvarint(b, uint64(len(id)))
		b = append(b, id...)
	}
	return xxhash.Sum64(b)
}

// Partition is where a counter with this hash (owner.ID.Hi) lives, from 0 to
// Params.Partitions-1. It does not depend on the members.
func (r *Ring) Partition(hash uint64) int { return int(hash % uint64(len(r.owner))) }

// Owner is the node that owns the partition, as an index into Nodes; -1 in a
// ring without members.
func (r *Ring) Owner(partition int) int { return int(r.owner[partition]) }

// Standby is the node that would own the partition if its owner left, as an
// index into Nodes; -1 with fewer than two members. The first call for each owner makes the
// ring without it, which takes milliseconds.
func (r *Ring) Standby(partition int) int {
	if len(r.nodes) < 2 {
		return none
	}
	owner := r.owner[partition]
	without := r.standby[owner].Load()
	if without == nil {
		without = r.ownersWithout(owner)
	}
	return int((*without)[partition])
}

// ownersWithout makes the table of owners for the ring without one node.
func (r *Ring) ownersWithout(node int32) *[]int32 {
	r.making.Lock()
	defer r.making.Unlock()
	if made := r.standby[node].Load(); made != nil {
		return made
	}
	others := slices.Delete(slices.Clone(r.nodes), int(node), int(node)+1)
	table := r.builder.owners(others, r.nodes)
	r.standby[node].Store(&table)
	return &table
}

// Partitions is how many there are.
func (r *Ring) Partitions() int { return len(r.owner) }

// Nodes lists the members, sorted. The caller must not change it.
func (r *Ring) Nodes() []membership.NodeID { return r.nodes }

// Index finds a member in Nodes; -1 when it is not one.
func (r *Ring) Index(id membership.NodeID) int {
	if i, ok := slices.BinarySearch(r.nodes, id); ok {
		return i
	}
	return none
}

// Fingerprint is equal exactly for rings of equal placement, parameters and
// members, but for a collision of 64-bit hashes.
func (r *Ring) Fingerprint() uint64 { return r.fingerprint }

// Number stands for a node's id where there is no room for text; it is the same in every
// process. Two nodes may share one, so it is good for advice only.
func Number(id membership.NodeID) uint32 { return uint32(xxhash.Sum64String(string(id))) }
