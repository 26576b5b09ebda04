package relay

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

const delay = 20 * time.Millisecond

// echoed returns a connection through the links to a server that sends back what it gets.
func echoed(t *testing.T, l *Links) net.Conn {
	t.Helper()
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	go func() {
		if c, err := server.Accept(); err == nil {
			defer c.Close()
			_, _ = io.Copy(c, c)
		}
	}()
	address, err := l.To(server.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// ask sends the text, and waits so long for a byte.
func ask(c net.Conn, text string, patience time.Duration) error {
	_, err := io.WriteString(c, text)
	if err = errors.Join(err, c.SetReadDeadline(time.Now().Add(patience))); err == nil {
		_, err = c.Read(make([]byte, 1))
	}
	return err
}

func TestDelayCutAndHeal(t *testing.T) {
	l := New(delay)
	defer l.Close()
	old, began := echoed(t, l), time.Now()
	if err := ask(old, "x", time.Minute); err != nil || time.Since(began) < 2*delay {
		t.Fatalf("there and back in %v: %v", time.Since(began), err)
	}
	l.Cut()
	both := []net.Conn{old, echoed(t, l)}
	for i, c := range both {
		if err := ask(c, "x", 5*delay); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("connection %d is not silent in a cut: %v", i, err)
		}
	}
	l.Heal()
	for i, c := range both {
		if err := ask(c, "", time.Minute); err != nil {
			t.Errorf("connection %d has lost what was held back: %v", i, err)
		}
	}
}

func TestCloseInACut(t *testing.T) {
	l := New(delay)
	c := echoed(t, l)
	if err := ask(c, "x", time.Minute); err != nil {
		t.Fatal(err)
	}
	l.Cut()
	l.Close()
	if err := ask(c, "", time.Minute); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the connection has not ended: %v", err)
	}
}
