package dataconn

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"

	"go.uber.org/goleak"
	"pgregory.net/rapid"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// tape is a connection that keeps what is written, to be read again.
type tape struct {
	net.Conn
	bytes.Buffer
}

func (t *tape) Write(b []byte) (int, error) { return t.Buffer.Write(b) }
func (t *tape) Read(b []byte) (int, error)  { return t.Buffer.Read(b) }

// What is sent is received, long messages among short ones.
func TestLawMessagesArrive(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := newConn(new(tape), Bounds{Longest: 3 * buffer})
		sizes := rapid.SliceOfN(rapid.OneOf(rapid.IntRange(0, 100), rapid.IntRange(0, l.longest)), 1, 20).Draw(t, "sizes")
		for i, size := range sizes {
			if err := l.Send(bytes.Repeat([]byte{byte(i)}, size)); err != nil {
				t.Fatal(err)
			}
		}
		came := 0
		err := l.Receive(func(m []byte) error {
			if came == len(sizes) || !bytes.Equal(m, bytes.Repeat([]byte{byte(came)}, sizes[came])) {
				t.Fatalf("message %d of %d is another one, of %d bytes", came, len(sizes), len(m))
			}
			came++
			return nil
		})
		if came != len(sizes) || !errors.Is(err, ErrClosed) || !errors.Is(err, io.EOF) {
			t.Fatalf("%d messages of %d came, then %v", came, len(sizes), err)
		}
		if len(l.in) > buffer || cap(l.out) > buffer {
			t.Errorf("%d and %d bytes are kept", len(l.in), cap(l.out))
		}
	})
}

// Whatever comes, no more is taken for a message than may be one, and what is
// only announced takes no room.
func FuzzConn(f *testing.F) {
	const longest = buffer + 100
	for _, sent := range [][]byte{nil, {1, 0, 0, 0, 7}, {1, 0, 0, 0, 7, 2, 0, 0, 0, 1}, {0, 0, 0, 0, 0}} {
		f.Add(sent)
	}
	f.Add(binary.LittleEndian.AppendUint32(nil, longest+1))
	f.Add(binary.LittleEndian.AppendUint32(nil, longest))
	f.Fuzz(func(t *testing.T, sent []byte) {
		conn := new(tape)
		conn.Buffer.Write(sent)
		l := newConn(conn, Bounds{Longest: longest})
		taken := 0
		err := l.Receive(func(m []byte) error {
			if taken += head + len(m); len(m) > longest || taken > len(sent) {
				t.Fatalf("a message of %d bytes", len(m))
			}
			return nil
		})
		if !errors.Is(err, ErrTooLong) && !errors.Is(err, io.EOF) {
			t.Fatal(err)
		}
		if len(l.in) > max(buffer, 2*len(sent)) {
			t.Fatalf("%d bytes are kept", len(l.in))
		}
	})
}
