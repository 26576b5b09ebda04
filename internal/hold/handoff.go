package hold

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Handoff is the holds that a leaving node has kept for callers in other processes. The node that adopts
// them continues under the same requester id and serials, so the owners of the counters see no change.
type Handoff struct {
	Requester uint64
	Run       string // the tag that the ids of these holds share
	Holds     []Kept
}

// Kept is one hold of a Handoff.
type Kept struct {
	ID      string        // empty for a cost that only has to be delivered; see ExportCosts
	TTL     time.Duration // until the hold expires, or until a settled hold is forgotten
	Settled bool
	Parts   []Part // those that are not over
}

// Part is the hold of one counter in a Handoff.
type Part struct {
	Serial  uint64
	Counter []byte
	Rule    *algorithm.Rule
	Units   int64
	Cost    int64 // the settled cost, or else the cost of settling with limit.AsHeld
	Weight  algorithm.Weight
	Age     time.Duration
	Settled bool // the cost is final, but no owner has acknowledged it yet
	Charge  bool // the part is a fallback report; see Registry.Charge
	Refund  RefundKind
}

// Export returns the parts of a hold that are not over. It reports false for a hold of another registry.
// The caller must keep the hold from being settled until it knows whether another node has adopted it.
func (r *Registry) Export(h *Hold, now int64) (parts []Part, ok bool) {
	if h.registry != r {
		return nil, false
	}
	for i := range h.parts {
		if exported, open := r.export(&h.parts[i], now); open {
			parts = append(parts, exported)
		}
	}
	return parts, true
}

func (r *Registry) export(p *part, now int64) (_ Part, open bool) {
	s := r.shard(p.serial)
	s.mu.Lock()
	current := *p
	s.mu.Unlock()
	if current.successor != nil {
		return r.export(current.successor, now)
	}
	return current.exported(now), current.state != over
}

func (p *part) exported(now int64) Part {
	return Part{
		Serial:  p.serial,
		Counter: p.counter,
		Rule:    p.rule,
		Units:   max(1, p.units),
		Cost:    p.cost,
		Weight:  p.weight,
		Age:     time.Duration(max(0, now-p.began)),
		Settled: p.state == settling,
		Charge:  p.charge,
		Refund:  p.refund,
	}
}

// ExportCosts returns the settled costs that no owner has acknowledged yet, each as a hold without an id.
// They go at the end of a Handoff, where Adopt skips those that an earlier hold has brought along.
func (r *Registry) ExportCosts(now int64) (costs []Kept) {
	r.eachShard(func(_ int, s *shard) {
		for _, p := range s.parts {
			if p.state == settling && !p.isFree() {
				costs = append(costs, Kept{Settled: true, Parts: []Part{p.exported(now)}})
			}
		}
	})
	return costs
}

// Discard drops all holds without settling them, and so frees the memory that they count toward.
func (r *Registry) Discard() {
	r.eachShard(func(_ int, s *shard) {
		for _, p := range s.parts {
			p.lost = true
			r.remove(s, p)
		}
	})
}

// unusedRounds is more rounds of serials than a registry ever uses. A round has one block for each partition.
const unusedRounds = 1 << 40

// NewAdopter returns a Registry for the holds of a Handoff, whose Requester must be cfg.Requester. Its reports
// cover every serial that the first requester may have used, so owners drop the holds that were not handed off.
func NewAdopter(cfg Config) *Registry {
	r := NewRegistry(cfg)
	for p := range r.shards {
		s := &r.shards[p]
		s.last += unusedRounds * block * uint64(len(r.shards))
		s.reported = s.last
	}
	return r
}

// Adopt enters the parts of one hold of a Handoff into a registry that NewAdopter has made. The request is running already,
// so no bound refuses it. Call Relocate after the last hold, in case the nodes have different seeds.
func (r *Registry) Adopt(parts []Part) *Hold {
	now := r.cfg.Now()
	h := &Hold{registry: r, parts: make([]part, len(parts))}
	h.Hold = limit.NewHold(h)
	h.Keep()
	for i, from := range parts {
		h.parts[i] = part{
			of:      h,
			counter: from.Counter,
			rule:    from.Rule,
			serial:  from.Serial,
			units:   from.Units,
			cost:    from.Cost,
			weight:  from.Weight,
			began:   now - int64(from.Age),
			state:   running,
			charge:  from.Charge && from.Settled,
		}
		if h.parts[i].charge {
			h.parts[i].refund = from.Refund
		}
		r.adopt(&h.parts[i], from.Settled, now)
	}
	return h
}

func (r *Registry) adopt(p *part, settled bool, now int64) {
	id, partition := r.cfg.Locate(p.counter)
	if partition == r.partitionOf(p.serial) { // otherwise the part is not in place, and Relocate moves it
		p.id = id
	}
	s := r.shard(p.serial)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.parts[p.serial] != nil { // an earlier hold has this part
		p.state = over
		return
	}
	s.last = max(s.last, p.serial)
	r.insert(s, p)
	if settled {
		// The Settle is overdue, so the next report asks the owner to keep remembering whether it has charged it.
		s.startSettling(p, now-int64(firstRepeat))
	}
}
