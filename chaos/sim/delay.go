package sim

import "github.com/ringlimit/ringlimit/owner/transfer"

// A delay is how long copies of a counter have waited in the sockets of stalled nodes. A receiver assumes that a
// message took no time, so such a copy refills that much later.
type delay struct {
	earlier int64 // the sum for earlier stalls
	latest  int64 // the longest wait in the latest stall
	ended   int64 // when that stall ended
}

func (d *delay) total() int64 { return d.earlier + d.latest }

func (d *delay) add(now, waited int64) {
	if now != d.ended {
		*d = delay{earlier: d.total(), ended: now}
	}
	d.latest = max(d.latest, waited)
}

// noteDelay records the counters in a message that a node has just read after a stall.
func (o *oracle) noteDelay(receiver *node, m transfer.Message, sent int64) {
	if receiver.resumed != o.w.now || receiver.core.Fenced() { // a fenced node takes no counters
		return
	}
	for _, chunk := range chunksOf(m) {
		for _, e := range chunk.Entries {
			for _, k := range o.keys {
				if k.id == e.ID {
					k.charged.delay.add(o.w.now, o.w.now-sent)
				}
			}
		}
	}
}

func chunksOf(m transfer.Message) (chunks []*transfer.Chunk) {
	switch m := m.(type) {
	case *transfer.Replicate:
		for i := range m.Batches {
			chunks = append(chunks, &m.Batches[i].Chunk)
		}
	case *transfer.AcquireReply:
		for i := range m.Answers {
			chunks = append(chunks, &m.Answers[i].Chunk)
		}
	}
	return chunks
}
