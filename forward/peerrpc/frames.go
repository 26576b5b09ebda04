package peerrpc

import (
	"errors"
	"fmt"
	"math"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
)

// dataBounds lets the frames go ahead that may be unanswered, however slow the other side is to
// read: the writer is a caller, and must not wait. Nor must the reader of answers, which
// writes as well: the owner may be waiting for it.
func dataBounds(longest int) dataconn.Bounds {
	return dataconn.Bounds{Longest: longest, Ahead: batch.MaxUnread * maxFrame}
}

// frames is a stream's messages as frames.
type frames struct {
	dataconn.Messages
	out []byte // kept from frame to frame
}

// send keeps nothing of the frame.
func (s *frames) send(f *peerpb.Frame) error {
	s.out = appendFrame(s.out[:0], f)
	err := s.Messages.Send(s.out)
	if cap(s.out) > 2*frameBytes { // one of long names, once, is not to stay
		s.out = nil
	}
	return err
}

// receive reads frame after frame into f, which keeps the room of its records, and calls each
// after it. The error is that of each, errBadFrame, or why the stream has ended: io.EOF if in
// order.
func (s *frames) receive(f *peerpb.Frame, each func() error) error {
	err := s.Messages.Receive(func(message []byte) error {
		if err := readFrame(message, f); err != nil {
			return fmt.Errorf("%w: %w", errBadFrame, err)
		}
		return each()
	})
	if errors.Is(err, dataconn.ErrTooLong) {
		return fmt.Errorf("%w: %w", errBadFrame, err)
	}
	return err
}

// Frames of checks are written and read by hand, into memory that is used again. The generated code would add only 1% to
// a check that travels alone, but would allocate the records of every frame. The bytes are ordinary protobuf.

// Ids that no frame of calls bears.
const (
	goawayID   = 0              // an owner says that it goes away
	lateID     = math.MaxUint64 // late answers
	wakeID     = transferID + 1 // waiters that should ask again
	transferID = 1 << 63        // a transfer message
)

// headBytes is more than a frame is longer than its records.
const headBytes = 64

// The fields of a Frame; see peer.proto.
const (
	frameID      protowire.Number = 1
	frameRecords protowire.Number = 2
	frameTimeout protowire.Number = 3
	frameEpoch   protowire.Number = 4
)

func appendFrame(b []byte, f *peerpb.Frame) []byte {
	b = appendField(b, frameID, f.Id)
	if len(f.Records) > 0 {
		b = protowire.AppendTag(b, frameRecords, protowire.BytesType)
		b = protowire.AppendBytes(b, f.Records)
	}
	b = appendField(b, frameTimeout, f.TimeoutUs)
	return appendField(b, frameEpoch, f.Epoch)
}

func appendField(b []byte, n protowire.Number, v uint64) []byte {
	if v == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, n, protowire.VarintType), v)
}

// readFrame skips fields that it does not know.
func readFrame(b []byte, f *peerpb.Frame) error {
	f.Id, f.Records, f.TimeoutUs, f.Epoch = 0, f.Records[:0], 0, 0
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return protowire.ParseError(n)
		}
		if !number.IsValid() { // which ConsumeTag lets pass when it is too large
			return fmt.Errorf("field number %d: must be at most %d", number, protowire.MaxValidNumber)
		}
		if b = b[n:]; kind == protowire.BytesType && number == frameRecords {
			var records []byte
			records, n = protowire.ConsumeBytes(b)
			f.Records = append(f.Records[:0], records...)
		} else if to := varintOf(f, number); kind == protowire.VarintType && to != nil {
			*to, n = protowire.ConsumeVarint(b)
		} else {
			n = protowire.ConsumeFieldValue(number, kind, b)
		}
		if n < 0 {
			return protowire.ParseError(n)
		}
		b = b[n:]
	}
	return nil
}

// varintOf is the address of a field that is a number; nil when there is no such field.
func varintOf(f *peerpb.Frame, n protowire.Number) *uint64 {
	switch n {
	case frameID:
		return &f.Id
	case frameTimeout:
		return &f.TimeoutUs
	case frameEpoch:
		return &f.Epoch
	}
	return nil
}
