package transferrpc

import (
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/hold/holdrpc"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Bounds on what waits for one stream. A message that finds no room is lost: the core says
// again what is still true.
const (
	maxWaiting         = 1024     // messages, while there is a stream
	fewWaiting         = 64       // messages, while there is none yet
	maxCountersWaiting = 64 << 20 // bytes of counters, about, as they lie in memory
)

// queue is the messages that wait for one stream.
type queue struct {
	messages chan *queued // pointers, because the channel has its full size even for an idle peer
	bytes    atomic.Int64 // of the counters in messages

	mu   sync.Mutex // held to add a message
	room int        // how many messages may wait
}

type queued struct {
	message transfer.Message
	bytes   int64
}

func newQueue() *queue { return &queue{messages: make(chan *queued, maxWaiting), room: fewWaiting} }

// add never blocks.
func (q *queue) add(m transfer.Message) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.messages) >= q.room {
		return
	}
	bytes := countersIn(m)
	if waiting := q.bytes.Load(); waiting > 0 && waiting+bytes > maxCountersWaiting {
		return
	}
	q.bytes.Add(bytes)
	q.messages <- &queued{m, bytes} // which has room for it
}

// taken is to be called with what was received from messages.
func (q *queue) taken(m *queued) transfer.Message {
	q.bytes.Add(-m.bytes)
	return m.message
}

// allow says how many messages may wait from now on. Those that wait stay.
func (q *queue) allow(room int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.room = room
}

// reset drops what waits, and says how many messages may wait from now on.
func (q *queue) reset(room int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.room = room
	for range len(q.messages) {
		q.taken(<-q.messages)
	}
}

// countersIn is how many bytes of counters the message keeps in memory.
func countersIn(m transfer.Message) (bytes int64) {
	switch m := unwrap(m).(type) {
	case *transfer.AcquireReply:
		for i := range m.Answers {
			bytes += entriesBytes(m.Answers[i].Chunk.Entries) + min(96*int64(len(m.Answers[i].Chunk.Holds)), holdrpc.MaxBytes)
			bytes += 4 * int64(len(m.Answers[i].Chunk.Checks))
		}
	case *transfer.Replicate:
		for i := range m.Batches {
			bytes += entriesBytes(m.Batches[i].Chunk.Entries) + 4*int64(len(m.Batches[i].Chunk.Checks))
		}
	}
	return bytes
}

func entriesBytes(entries []owner.Entry) (bytes int64) {
	for i := range entries {
		bytes += 96 + int64(len(entries[i].Name)+16*len(entries[i].State.Log))
	}
	return bytes
}
