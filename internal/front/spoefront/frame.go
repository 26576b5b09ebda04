package spoefront

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/dropmorepackets/haproxy-go/pkg/encoding"
)

// frameType is the first byte of a frame; see section 3.2.2 of HAProxy's doc/SPOE.txt.
type frameType byte

const (
	haproxyHello      frameType = 1
	haproxyDisconnect frameType = 2
	notify            frameType = 3
	agentHello        frameType = 101
	agentDisconnect   frameType = 102
	ack               frameType = 103
)

// Bounds on the size of a frame. HAProxy asks for its tune.bufsize, less 4, which is what a request's
// headers fit into. With a smaller bound a client could make a request too large to be asked about.
const (
	minFrame   = 256
	maxFrame   = 1 << 20
	helloFrame = 4 << 10 // until there is an agreement
)

// maxValues is the most arguments that a message can have: SPOP counts them in one byte.
const maxValues = 255

const (
	lengthBytes = 4
	flagBytes   = 4
	finalFlag   = 1 // the frame is no fragment, or the last one
)

// frame is a frame without its length.
type frame struct {
	kind       frameType
	stream, id uint64 // an ack has those of its notify
	payload    []byte
	memory     reservation // of a large frame that was read
}

// ending is why the agent ends a connection. HAProxy gives the requests that have no answer by then
// the error 256 + code. None of them has been counted.
type ending struct {
	code    uint32
	message string
}

func (e *ending) Error() string { return e.message }

// The codes of section 3.5.
const (
	codeNormal  = 0
	codeTooBig  = 3
	codeInvalid = 4
	codeVersion = 8
	codeSize    = 9
	// codeRetry, "an unknown error", replaces codeNormal for a HAProxy that asks for it. HAProxy 3.1 and later report
	// codeNormal as error 257, just like a crash, after which a request may have been counted. Configurations that do
	// not ask for it retry only after error 256. initialEndCode chooses the code before the first message.
	codeRetry = 99
)

var errInvalid = &ending{codeInvalid, "a frame is not valid SPOP; this port is for HAProxy's filter spoe"}

// readSize reads the length of a frame, which must be at most limit.
func readSize(r *bufio.Reader, limit int) (int, error) {
	var length [lengthBytes]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return 0, err
	}
	size := binary.BigEndian.Uint32(length[:])
	if size > uint32(limit) {
		return 0, &ending{codeTooBig, fmt.Sprintf("a frame is longer than %d bytes; this port is for HAProxy's filter spoe", limit)}
	}
	return int(size), nil
}

// readFrame reads the size bytes that follow the length of a frame.
func readFrame(r *bufio.Reader, size int) (frame, error) {
	b := make([]byte, size)
	if _, err := io.ReadFull(r, b); err != nil {
		return frame{}, err
	}
	if len(b) < 1+flagBytes || binary.BigEndian.Uint32(b[1:])&finalFlag == 0 {
		return frame{}, errInvalid
	}
	f, rest := frame{kind: frameType(b[0])}, b[1+flagBytes:]
	for _, number := range []*uint64{&f.stream, &f.id} {
		value, n, err := encoding.Varint(rest)
		if err != nil {
			return frame{}, errInvalid
		}
		*number, rest = value, rest[n:]
	}
	f.payload = rest
	return f, nil
}

// skipFrame is readFrame for a frame that there is no memory for. It discards the payload, and returns errNoMemory.
func skipFrame(r *bufio.Reader, size int) (frame, error) {
	f, err := readFrame(r, maxHead)
	if err != nil {
		return frame{}, err
	}
	if _, err := r.Discard(size - maxHead); err != nil {
		return frame{}, err
	}
	f.payload = nil
	return f, errNoMemory
}

// maxHead is the longest that a frame can be without its payload.
const maxHead = 1 + flagBytes + 2*maxVarint

const maxVarint = 10

// appendTo appends the frame with its length.
func (f frame) appendTo(b []byte) []byte {
	start := len(b)
	b = append(b, 0, 0, 0, 0, byte(f.kind))
	b = binary.BigEndian.AppendUint32(b, finalFlag)
	for _, number := range []uint64{f.stream, f.id} {
		var digits [maxVarint]byte
		n, _ := encoding.PutVarint(digits[:], number) // there is room
		b = append(b, digits[:n]...)
	}
	b = append(b, f.payload...)
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-lengthBytes))
	return b
}

// eachValue calls each for the named values of a payload: those of its one message, if it is a notify.
func (f frame) eachValue(each func(*encoding.KVEntry)) (err error) {
	defer func() {
		if recover() != nil { // the scanners do not check lengths
			err = errInvalid
		}
	}()
	payload := f.payload[:len(f.payload):len(f.payload)]
	values := encoding.NewKVScanner(payload, -1)
	if f.kind == notify {
		var m encoding.Message
		if !encoding.NewMessageScanner(payload).Next(&m) {
			return errInvalid
		}
		values = m.KV
		defer encoding.ReleaseKVScanner(values)
	}
	var entry encoding.KVEntry
	for count := 1; values.Next(&entry); count++ {
		if count > maxValues {
			return errInvalid
		}
		each(&entry)
	}
	if values.Error() != nil {
		return errInvalid
	}
	return nil
}

// valuesFrame returns a hello or a disconnect, which are short.
func valuesFrame(kind frameType, write func(*encoding.KVWriter) error) frame {
	w := encoding.NewKVWriter(make([]byte, minFrame-maxHead), 0)
	_ = write(w) // there is room
	return frame{kind: kind, payload: w.Bytes()}
}

func helloOf(frameSize int) frame {
	return valuesFrame(agentHello, func(w *encoding.KVWriter) error {
		return errors.Join(w.SetString("version", "2.0"), w.SetUInt32("max-frame-size", uint32(frameSize)), w.SetString("capabilities", "pipelining"))
	})
}

func disconnectOf(e *ending) frame {
	const longest = 180
	return valuesFrame(agentDisconnect, func(w *encoding.KVWriter) error {
		return errors.Join(w.SetUInt32("status-code", e.code), w.SetString("message", e.message[:min(len(e.message), longest)]))
	})
}
