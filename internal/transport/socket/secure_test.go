package socket

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// choppy writes in pieces that end anywhere, also within the head of a record.
type choppy struct{ net.Conn }

func (c choppy) Write(p []byte) (written int, err error) {
	for written < len(p) {
		size := 1 + rand.IntN(8)
		if rand.IntN(2) == 0 {
			size = 1 + rand.IntN(40_000)
		}
		n, err := c.Conn.Write(p[written:min(len(p), written+size)])
		written += n
		if err != nil {
			return written, err
		}
		if rand.IntN(20) == 0 {
			time.Sleep(time.Duration(rand.IntN(100)) * time.Microsecond)
		}
	}
	return written, nil
}

// anybody is TLS that proves nothing, for both ends.
func anybody() *tls.Config {
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	return &tls.Config{Certificates: s.TLS.Certificates, InsecureSkipVerify: true}
}

// Records that come in pieces, or several at once, are read whole and in order. This is what the
// temporary error of records relies on, which crypto/tls does not document.
func TestReceiveOverTLS(t *testing.T) {
	t.Parallel()
	cfg := anybody()
	sent := make([]byte, 4<<20)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(sent) // never fails
	for name, read := range map[string]func(Conn) ([]byte, error){
		"Read":                    func(c Conn) ([]byte, error) { return io.ReadAll(c) },
		"Receive":                 func(c Conn) ([]byte, error) { return collect(c, 64<<10) },
		"Receive in small pieces": func(c Conn) ([]byte, error) { return collect(c, 100) },
	} {
		for _, before := range longtest.Size([]int{18}, []int{0, 18}) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				near, far := pair(t)
				var writing sync.WaitGroup
				defer writing.Wait()
				writing.Go(func() {
					defer far.CloseWrite()
					c := tls.Client(choppy{far}, cfg)
					for rest := sent; len(rest) > 0; {
						n := min(len(rest), 1+rand.IntN(30_000))
						if _, err := c.Write(rest[:n]); err != nil {
							t.Error(err)
							return
						}
						rest = rest[n:]
					}
				})
				begin := make([]byte, before)
				if _, err := io.ReadFull(near, begin); err != nil {
					t.Fatal(err)
				}
				c, err := Server(t.Context(), Unread(near, begin), cfg)
				if err != nil {
					t.Fatal(err)
				}
				got, err := read(c)
				if err != nil && err != io.EOF {
					t.Error(err)
				}
				if !bytes.Equal(got, sent) {
					t.Errorf("%d bytes arrived, or others than the %d that were sent", len(got), len(sent))
				}
			})
		}
	}
}

// Both ends may write while they receive, and Close ends who waits.
func TestTLSBothWays(t *testing.T) {
	cfg := anybody()
	near, far := pair(t)
	accepted := make(chan Conn, 1)
	go func() {
		c, err := Server(t.Context(), near, cfg)
		if err != nil {
			t.Error(err)
		}
		accepted <- c
	}()
	client, err := Client(t.Context(), far, cfg)
	if err != nil {
		t.Fatal(err)
	}
	server := <-accepted
	echoed := make(chan error, 1)
	go func() {
		room := make([]byte, 100)
		echoed <- server.Receive(func() []byte { return room }, func(n int) error {
			_, err := server.Write(room[:n])
			return err
		})
	}()
	for _, word := range []string{"one", "two", "three"} {
		if _, err := io.WriteString(client, word); err != nil {
			t.Fatal(err)
		}
		back := make([]byte, len(word))
		if _, err := io.ReadFull(client, back); err != nil || string(back) != word {
			t.Fatalf("%q came back as %q: %v", word, back, err)
		}
	}
	server.Close()
	if err := <-echoed; !errors.Is(err, net.ErrClosed) {
		t.Errorf("ended with %v", err)
	}
	if _, err := client.Read(make([]byte, 1)); err == nil {
		t.Error("the connection has not ended")
	}
}
