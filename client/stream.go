package client

import (
	"fmt"
	"strconv"

	"google.golang.org/grpc/metadata"

	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
)

const streamMethod = "/ringlimit.v1.RateLimiter/CheckStream"

// stream is a stream of calls to a node: a batch.Stream.
type stream struct {
	*dataconn.Stream
	liveness *liveness
	out      []byte // kept from frame to frame
}

// callBits are those of a call's id that say where it is in its frame; the others are the
// frame's id.
const callBits = 9

const _ = uint(1<<callBits - batch.MaxCalls) // a frame has no more

// Send implements batch.Stream.
func (s *stream) Send(f *batch.Frame) error {
	s.out = s.out[:0]
	for i := range f.Len() {
		s.out = wire.AppendCall(s.out, f.ID<<callBits|uint64(i), f.Call(i))
	}
	s.out = wire.AppendTimeout(s.out, max(1, f.Patience))
	if f.Len() > 0 { // not a ping
		s.liveness.sent()
	}
	return s.Stream.Send(s.out)
}

// receive calls each with every message of the node and the answers in it, until the stream
// ends.
func (s *stream) receive(each func(*wire.Response, []batch.Reply) error) error {
	var rules wire.Rules
	var r wire.Response
	var replies []batch.Reply
	return s.Receive(func(message []byte) error {
		if err := r.Read(string(message), &rules); err != nil {
			return fmt.Errorf("a message from the node %w", err)
		}
		replies = replies[:0]
		for i := range r.Replies {
			answer := &r.Replies[i]
			replies = append(replies, batch.Reply{Frame: answer.ID >> callBits, Index: int(answer.ID % (1 << callBits))})
			replies[i].Verdict, replies[i].Err = answer.Verdict, errorOf(answer.Err)
		}
		return each(&r, replies)
	})
}

// numberOf is what the node has said in its header.
func numberOf(header metadata.MD) uint32 {
	said := header.Get(wire.NodeHeader)
	if len(said) == 0 {
		return 0
	}
	number, _ := strconv.ParseUint(said[0], 10, 32) // else it is 0, or none that a node has
	return uint32(number)
}
