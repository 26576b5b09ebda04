package client

import (
	"hash/maphash"
	"slices"

	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// homes remembers a node for each key, such as the owner of the key's counter. A call that goes straight to
// the owner saves a hop. An entry is only a hint: any node answers for any key, and names the owner if it had
// to forward the call. If several rules count a key, the entry names the owner that answered last.
type homes struct {
	nodes []*node
	seed  maphash.Seed
	table *hashTable // the values are indexes of nodes, plus 1
}

// maxNodes is the number of nodes that the table's values can tell apart.
const maxNodes = 1<<8 - 1

func newHomes(nodes []*node) *homes {
	return &homes{nodes: nodes[:min(len(nodes), maxNodes)], seed: maphash.MakeSeed(), table: new(hashTable)}
}

// of returns the key's node if that node answers, and otherwise nil.
func (h *homes) of(key string) *node { return h.load(maphash.String(h.seed, key)) }

// set makes n the key's node.
func (h *homes) set(key string, n *node) { h.store(maphash.String(h.seed, key), n) }

// ownerOf returns the owner of the request's counter if it is known and answers, and otherwise nil.
func (h *homes) ownerOf(req *limit.Request) *node {
	if len(h.nodes) == 1 {
		return nil
	}
	return h.load(h.hash(req))
}

// learn remembers the owner that has allowed a request which was sent to asked. It forgets the owner after a
// denial, because every node can repeat a denial, and a flood should not fall on one node. It also forgets the
// owner after a failure, for which v is zero, because the owner may hang.
func (h *homes) learn(req *limit.Request, asked *node, v *limit.Verdict) {
	switch {
	case len(h.nodes) == 1:
	case !v.Allowed:
		h.table.delete(h.hash(req))
	case v.Owner != 0:
		h.store(h.hash(req), h.withNumber(v.Owner))
	case verdicts.ByOwner(v.Source) && asked.number.Load() != 0: // a node without a number never names an owner
		h.store(h.hash(req), asked)
	}
}

// hash includes the name of the caller's limit, because each name has its own counter.
func (h *homes) hash(req *limit.Request) uint64 {
	hash := maphash.String(h.seed, req.Key)
	if req.Limit != nil {
		hash = 31*hash + maphash.String(h.seed, req.Limit.Name)
	}
	return hash
}

// withNumber returns the connected node that has the given number, or nil.
func (h *homes) withNumber(number uint32) *node {
	for _, n := range h.nodes {
		if n.number.Load() == number && n.is(batch.Up) {
			return n
		}
	}
	return nil
}

func (h *homes) load(hash uint64) *node {
	value := h.table.get(hash)
	if value == 0 {
		return nil
	}
	if n := h.nodes[value-1]; n.answers() {
		return n
	}
	return nil
}

// store removes the entry if n is not one of the nodes.
func (h *homes) store(hash uint64, n *node) {
	i := slices.Index(h.nodes, n)
	if i < 0 {
		h.table.delete(hash)
		return
	}
	h.table.set(hash, uint8(i+1))
}
