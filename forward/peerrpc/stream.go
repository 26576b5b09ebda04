package peerrpc

import (
	"fmt"
	"io"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/dataconn"
	"github.com/ringlimit/ringlimit/owner"
)

// stream is a stream of calls as the caller has it: a batch.Stream whose answers are read by
// serve.
type stream struct {
	messages              // only for CloseSend: the owner ends the stream then
	frames   frames       // the same messages
	out      peerpb.Frame // is sent, again and again
	waker    owner.Waker  // may be nil
	onGoaway func()       // is called when the owner says that it stops

	epoch    atomic.Uint64                 // the owner's, as last heard on this stream; 0: not yet
	calls    [batch.MaxUnread]atomic.Int32 // of the frames that have no reply, by id
	answered uint64                        // the latest frame that has one
	replies  []batch.Reply                 // kept from frame to frame
}

// messages is a dataconn.Stream.
type messages interface {
	dataconn.Messages
	CloseSend() error
}

func newStream(m messages) *stream {
	return &stream{messages: m, frames: frames{Messages: m}, onGoaway: func() {}}
}

// Send implements batch.Stream.
func (s *stream) Send(f *batch.Frame) error {
	s.calls[f.ID%batch.MaxUnread].Store(int32(f.Len()))
	s.out.Id, s.out.Records = f.ID, f.Bytes
	s.out.TimeoutUs, s.out.Epoch = uint64(f.Patience.Microseconds()), s.epoch.Load()
	return s.frames.send(&s.out)
}

// serve hands out the answers that come until the stream ends, each frame of them before heard
// is called.
func (s *stream) serve(to *batch.Batcher, heard func()) error {
	var frame peerpb.Frame
	leaving := false
	err := s.frames.receive(&frame, func() error {
		if frame.Id == goawayID {
			leaving = true
			s.onGoaway()
			to.GoAway()
			return nil
		}
		if frame.Id == wakeID {
			return readWakeUps(frame.Records, s.waker)
		}
		if err := s.read(&frame, to); err != nil {
			return err
		}
		heard()
		return nil
	})
	if leaving && err == io.EOF {
		return dataconn.ErrGoaway
	}
	return err
}

// read hands out the answers of one frame.
func (s *stream) read(f *peerpb.Frame, to *batch.Batcher) error {
	var err error
	if f.Id == lateID {
		s.replies, err = readLate(f.Records, s.answered, s.replies[:0])
	} else {
		s.epoch.Store(f.Epoch)
		s.replies, err = s.readReply(f, s.replies[:0])
	}
	if err != nil {
		return err
	}
	return to.Receive(s.answered, s.replies)
}

// readReply reads the answers to the calls of a frame, which come in their order and at
// once. Those that are late follow by themselves. Frames are answered in their order, too.
func (s *stream) readReply(f *peerpb.Frame, replies []batch.Reply) ([]batch.Reply, error) {
	if f.Id != s.answered+1 {
		return replies, fmt.Errorf("%w: the reply to frame %d arrived after the reply to frame %d", errBadFrame, f.Id, s.answered)
	}
	s.answered = f.Id
	calls, rest := 0, f.Records
	for ; len(rest) > 0; calls++ {
		replies = append(replies, batch.Reply{Frame: f.Id, Index: calls})
		a := &replies[len(replies)-1].Answer
		var err error
		if rest, err = cutAnswer(rest, a); err != nil {
			return replies, err
		}
		switch a.Err {
		case owner.ErrLater:
			replies[len(replies)-1].Charged = true
		case errParked:
			replies = replies[:len(replies)-1]
		}
	}
	if sent := int(s.calls[f.Id%batch.MaxUnread].Load()); calls != sent {
		return replies, fmt.Errorf("%w: %d answers to %d calls", errBadFrame, calls, sent)
	}
	return replies, nil
}

// readLate reads a frame of late answers. The rest of their frames has been answered.
func readLate(records []byte, answered uint64, replies []batch.Reply) ([]batch.Reply, error) {
	for len(records) > 0 {
		if len(replies) == maxRecords {
			return replies, errBadFrame
		}
		frame, rest, err := cutUvarint(records)
		if err != nil {
			return replies, err
		}
		index, rest, err := cutUvarint(rest)
		if err != nil || index >= maxRecords || frame == 0 || frame > answered {
			return replies, errBadFrame
		}
		replies = append(replies, batch.Reply{Frame: frame, Index: int(index)})
		a := &replies[len(replies)-1].Answer
		if records, err = cutAnswer(rest, a); err != nil {
			return replies, err
		}
		if a.Err == owner.ErrLater || a.Err == errParked {
			return replies, errBadFrame // it was put off already
		}
	}
	return replies, nil
}
