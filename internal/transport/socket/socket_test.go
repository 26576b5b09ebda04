package socket

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// pair is both ends of a TCP connection, the first of them with New's ways.
func pair(tb testing.TB) (Conn, *net.TCPConn) {
	tb.Helper()
	near, far := tcpPair(tb)
	return New(near), far
}

// tcpPair returns both ends of a TCP connection.
func tcpPair(tb testing.TB) (net.Conn, *net.TCPConn) {
	tb.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	defer l.Close()
	far, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		tb.Fatal(err)
	}
	near, err := l.Accept()
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { near.Close(); far.Close() })
	return near, far.(*net.TCPConn)
}

// collect receives until the connection ends, in pieces of at most size bytes.
func collect(c Conn, size int) (all []byte, err error) {
	piece := make([]byte, size)
	err = c.Receive(func() []byte { return piece }, func(n int) error {
		all = append(all, piece[:n]...)
		return nil
	})
	return all, err
}

// What is written at one end, in pieces that fill the system's buffers now and then,
// comes out at the other, read in either way.
func TestBytesArriveInOrder(t *testing.T) {
	t.Parallel()
	sent := make([]byte, 8<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent) // never fails
	for name, read := range map[string]func(Conn) ([]byte, error){
		"Read":                    func(c Conn) ([]byte, error) { return io.ReadAll(c) },
		"Receive":                 func(c Conn) ([]byte, error) { return collect(c, 64<<10) },
		"Receive in small pieces": func(c Conn) ([]byte, error) { return collect(c, 1000) },
	} {
		t.Run(name, func(t *testing.T) {
			near, far := pair(t)
			from := New(far)
			var writing sync.WaitGroup
			defer writing.Wait()
			writing.Go(func() {
				defer far.CloseWrite()
				for rest := sent; len(rest) > 0; {
					n := min(len(rest), 1+rand.IntN(1<<20))
					if wrote, err := from.Write(rest[:n]); wrote != n || err != nil {
						t.Errorf("Write wrote %d of %d bytes: %v", wrote, n, err)
						return
					}
					rest = rest[n:]
				}
			})
			got, err := read(near)
			if err != nil && err != io.EOF {
				t.Error(err)
			}
			if !bytes.Equal(got, sent) {
				t.Errorf("%d bytes arrived, or others than the %d that were sent", len(got), len(sent))
			}
		})
	}
}

// An end that comes together with the last bytes is not announced by itself.
func TestReceiveNoticesAnEndThatCameWithBytes(t *testing.T) {
	longtest.Skip(t)
	for range 3 {
		near, far := pair(t)
		if _, err := far.Write([]byte("last")); err != nil {
			t.Fatal(err)
		}
		far.Close()
		if got, err := collect(near, 100); string(got) != "last" || err != io.EOF {
			t.Fatalf("got %q and %v", got, err)
		}
	}
}

func TestReceiveEndsWithItsReader(t *testing.T) {
	near, far := pair(t)
	if _, err := far.Write([]byte("12")); err != nil {
		t.Fatal(err)
	}
	enough := errors.New("enough")
	err := near.Receive(func() []byte { return make([]byte, 1) }, func(int) error { return enough })
	if err != enough {
		t.Errorf("Receive returned %v", err)
	}
}

// Close wakes those that wait, with the error that package net has.
func TestCloseEndsWhoWaits(t *testing.T) {
	for name, wait := range map[string]func(Conn) error{
		"Read":    func(c Conn) error { _, err := c.Read(make([]byte, 1)); return err },
		"Receive": func(c Conn) error { _, err := collect(c, 1); return err },
		"Write": func(c Conn) error {
			for {
				if _, err := c.Write(make([]byte, 1<<20)); err != nil {
					return err
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			near, _ := pair(t)
			ended := make(chan error)
			go func() { ended <- wait(near) }()
			near.Close()
			if err := <-ended; !errors.Is(err, net.ErrClosed) {
				t.Errorf("ended with %v", err)
			}
		})
	}
}

func TestDeadlinesHold(t *testing.T) {
	near, _ := pair(t)
	if err := near.SetDeadline(time.Now().Add(-time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := near.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("Read ended with %v", err)
	}
	if _, err := near.Write(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("Write ended with %v", err)
	}
}

// A reader who loses the connection to an error says which, as package net does.
func TestBrokenConnections(t *testing.T) {
	near, far := pair(t)
	if err := far.SetLinger(0); err != nil { // Close resets
		t.Fatal(err)
	}
	far.Close()
	var broken *net.OpError
	if n, err := near.Read(make([]byte, 1)); n != 0 || !errors.As(err, &broken) || broken.Op != "read" {
		t.Errorf("Read: %d, %v", n, err)
	}
	if n, err := near.Write(make([]byte, 1)); n != 0 || !errors.As(err, &broken) || broken.Op != "write" {
		t.Errorf("Write: %d, %v", n, err)
	}
}

// A connection in memory is read as it is.
func TestOthersAreLeftAlone(t *testing.T) {
	near, far := net.Pipe()
	go func() {
		_, _ = far.Write([]byte("as it is"))
		far.Close()
	}()
	if got, err := collect(New(near), 3); string(got) != "as it is" || err != io.EOF {
		t.Errorf("got %q and %v", got, err)
	}
}

// BenchmarkEcho: a byte there and back, between two goroutines of one process.
func BenchmarkEcho(b *testing.B) {
	b.Run("net", func(b *testing.B) { echo(b, func(c net.Conn) Conn { return plain{c} }) })
	b.Run("socket", func(b *testing.B) { echo(b, New) })
}

func echo(b *testing.B, as func(net.Conn) Conn) {
	near, far := tcpPair(b)
	asker, answerer := as(near), as(far)
	one := func() []byte { return make([]byte, 100) }
	go func() {
		_ = answerer.Receive(one, func(int) error { _, err := answerer.Write([]byte{1}); return err })
	}()
	left := b.N
	done := errors.New("done")
	b.ResetTimer()
	if _, err := asker.Write([]byte{1}); err != nil {
		b.Fatal(err)
	}
	if err := asker.Receive(one, func(int) error {
		if left--; left <= 0 {
			return done
		}
		_, err := asker.Write([]byte{1})
		return err
	}); err != done {
		b.Fatal(err)
	}
}
