package transferrpc

import (
	"cmp"
	"fmt"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// A Shortcut is a connection that is written by whichever goroutine has a message. On a gRPC stream, a
// message passes through four goroutines, and each of them may have to wake a thread. Neither method
// may wait for the peer.
type Shortcut interface {
	// Ready reports whether the peer keeps up with what was posted.
	Ready() bool
	// Post sends a message, and keeps no reference to it. Messages arrive in order. After one
	// is lost, no other arrives.
	Post(message []byte)
}

// Larger messages go through gRPC, so that they do not hold up the checks that share the Shortcut.
const (
	maxShortcutCounters = 48 << 10 // bytes in memory
	maxShortcutMessage  = 32 << 10 // encoded bytes; must stay below dataconn.MaxPost
)

// shortcutWriter encodes messages for one Shortcut at a time.
type shortcutWriter struct {
	mu      sync.Mutex
	to      Shortcut // nil if there is none
	encoder *encoder
	encoded []byte
}

// UseShortcut sends replication and routine heartbeats on a new connection, whose reader uses a
// ShortcutReader. With nil, they go through gRPC again.
func (s *Sender) UseShortcut(to Shortcut) {
	w := &s.shortcut
	w.mu.Lock()
	defer w.mu.Unlock()
	w.to = to
	w.encoder = newEncoder()
}

// takesShortcut reports whether m is one of the frequent, small messages, or has to stay ahead of them.
//
// After a handoff, the new owner sends an Ack to the old owner, and often the first replicas right behind it.
// The old owner would refuse replicas that arrived first, and they would have to be sent again.
//
// A heartbeat that follows an unanswered heartbeat goes through gRPC. If the network is cut, the gRPC
// connection then has unacknowledged data, so it is closed within seconds, and the Shortcut with it.
func takesShortcut(m transfer.Message) bool {
	switch m := m.(type) {
	case *transfer.Replicate:
		return countersIn(m) <= maxShortcutCounters
	case *transfer.ReplicateReply, *transfer.Ack:
		return true
	case *transfer.Heartbeat:
		return m.Routine
	case *transfer.HeartbeatReply:
		return m.Routine
	}
	return false
}

// post reports whether it has sent the message.
func (w *shortcutWriter) post(m transfer.Message) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.to == nil || !w.to.Ready() {
		return false
	}
	encoded, err := w.encode(m)
	if err != nil {
		return false
	}
	w.encoded = encoded
	w.to.Post(encoded)
	return true
}

// encode returns the bytes of a message that is small enough for a Shortcut.
func (w *shortcutWriter) encode(m transfer.Message) ([]byte, error) {
	encoded, plain := appendPlain(w.encoded[:0], m, w.encoder)
	if plain && len(encoded) <= maxShortcutMessage {
		return encoded, nil
	}
	message, err := w.encoder.encode(m)
	if err != nil {
		return nil, err
	}
	encoded, err = proto.MarshalOptions{}.MarshalAppend(w.encoded[:0], message)
	if err != nil || len(encoded) > maxShortcutMessage {
		w.encoder.forget()
		return nil, cmp.Or(err, errTooLarge)
	}
	return encoded, nil
}

// A ShortcutReader decodes the messages of one Shortcut, in their order.
type ShortcutReader struct {
	decoder *decoder
	plain   plainReader
}

// NewShortcutReader returns a reader for a new connection.
func NewShortcutReader(known *Counters) *ShortcutReader {
	return &ShortcutReader{decoder: newDecoder(known)}
}

// Decode returns the message in b, or nil if only a later version knows its kind. After an error, the
// connection must be closed.
//
// A Replicate or a ReplicateReply is valid only until b changes or Decode is called again.
func (r *ShortcutReader) Decode(b []byte) (transfer.Message, error) {
	if m := r.plain.read(b, r.decoder); m != nil {
		return m, nil
	}
	in := &peerpb.TransferMessage{}
	if err := proto.Unmarshal(b, in); err != nil {
		return nil, fmt.Errorf("transferrpc: %w", err)
	}
	m, err := r.decoder.decode(in)
	switch m := m.(type) {
	case *transfer.Heartbeat:
		m.Routine = true
	case *transfer.HeartbeatReply:
		m.Routine = true
	}
	return m, err
}
