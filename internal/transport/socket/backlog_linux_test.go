package socket

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
)

// securePair is pair with TLS.
func securePair(t *testing.T) (Conn, net.Conn) {
	cfg := anybody()
	near, far := pair(t)
	accepted := make(chan Conn, 1)
	go func() {
		c, err := Server(t.Context(), far, cfg)
		if err != nil {
			t.Error(err)
		}
		accepted <- c
	}()
	client, err := Client(t.Context(), near, cfg)
	if err != nil {
		t.Fatal(err)
	}
	return client, <-accepted
}

// fill writes to c until the kernel takes no more, and then some more. It returns what it has written.
func fill(t *testing.T, c Conn, backlog *Backlog) (sent []byte) {
	random := rand.NewChaCha8([32]byte{2})
	for extra := 0; extra < 10; {
		piece := make([]byte, 30_001)
		_, _ = random.Read(piece) // never fails
		if n, err := c.Write(piece); n != len(piece) || err != nil {
			t.Fatalf("Write: %d, %v", n, err)
		}
		sent = append(sent, piece...)
		if !backlog.Empty() {
			extra++
		}
	}
	return sent
}

func TestBacklogKeepsWhatTheKernelDoesNotTake(t *testing.T) {
	for name, connect := range map[string]func(*testing.T) (Conn, net.Conn){
		"plain": func(t *testing.T) (Conn, net.Conn) { return pair(t) },
		"TLS":   securePair,
	} {
		t.Run(name, func(t *testing.T) {
			near, far := connect(t)
			backlog := NeverWait(near)
			for range 2 {
				sent := fill(t, near, backlog)
				if n := backlog.Len(); n == 0 && !backlog.Empty() || n > len(sent) {
					t.Errorf("Len is %d after %d bytes", n, len(sent))
				}
				got := make([]byte, len(sent))
				if _, err := io.ReadFull(far, got); err != nil || !bytes.Equal(got, sent) {
					t.Fatalf("the %d bytes did not arrive as they were sent: %v", len(sent), err)
				}
				if err := backlog.Wait(); err != nil || !backlog.Empty() || backlog.Len() != 0 {
					t.Fatalf("everything has arrived, but Wait returns %v and Empty %v", err, backlog.Empty())
				}
			}
		})
	}
}

func TestCloseEndsTheWaitForABacklog(t *testing.T) {
	near, _ := pair(t)
	backlog := NeverWait(near)
	for range 40 { // more than the kernel's buffers can grow to
		if _, err := near.Write(make([]byte, 1<<20)); err != nil {
			t.Fatal(err)
		}
	}
	if err := near.Close(); err != nil {
		t.Fatal(err)
	}
	if err := backlog.Wait(); err == nil || backlog.Empty() {
		t.Errorf("Wait returns %v and Empty %v", err, backlog.Empty())
	}
	if _, err := near.Write([]byte("more")); err == nil {
		t.Error("a closed connection took more bytes")
	}
}

func TestAConnectionInMemoryHasNoBacklog(t *testing.T) {
	near, _ := net.Pipe()
	if NeverWait(New(near)) != nil {
		t.Error("NeverWait returned a backlog")
	}
}
