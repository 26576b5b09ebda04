package transferrpc

import (
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// fallbacksOf returns what on_failure has left with the counters of a message. It is nil unless there was an outage.
func fallbacksOf(chunks []*transfer.Chunk) (all []*peerpb.Fallbacks) {
	index := uint32(0)
	for _, k := range chunks {
		for i := range k.Entries {
			e := &k.Entries[i]
			if len(e.Reports) > 0 || e.Tallied > 0 {
				all = append(all, encodeFallbacks(index, e))
			}
			index++
		}
	}
	return all
}

func encodeFallbacks(index uint32, e *owner.Entry) *peerpb.Fallbacks {
	f := &peerpb.Fallbacks{Place: index, Tallied: e.Tallied}
	for _, r := range e.Reports {
		f.Holders = append(f.Holders, r.Requester)
		f.Serials = append(f.Serials, r.Serial)
		f.Costs = append(f.Costs, r.Cost)
	}
	return f
}

func (c *chunks) readFallbacks() {
	for _, f := range c.from.GetFallbacks() {
		reports := len(f.GetHolders())
		if uint64(f.GetPlace()) >= uint64(len(c.entries)) || len(f.GetSerials()) != reports || len(f.GetCosts()) != reports {
			c.fail("chunks: the fallbacks of counter %d of %d are malformed", f.GetPlace(), len(c.entries))
			return
		}
		e := &c.entries[f.GetPlace()]
		e.Tallied = boundedCost(f.GetTallied())
		for i, requester := range f.GetHolders() {
			e.Reports = append(e.Reports, owner.CountedReport{Requester: requester, Serial: f.GetSerials()[i], Cost: boundedCost(f.GetCosts()[i])})
		}
	}
}

func boundedCost(cost int64) int64 { return min(max(cost, 0), limit.MaxCost) }
