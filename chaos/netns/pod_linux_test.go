package netns

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/holder"
	"github.com/ringlimit/ringlimit/chaos/scenario"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// pods makes two pods. The second pod tells each caller on port 80 from which IP address its connection came.
func pods(t *testing.T, sidecars bool) (caller cluster.Place, callee *Pod) {
	t.Helper()
	n, places := pair(t, scenario.Namespaces)
	dns, _, err := n.ListenDNS()
	if err != nil {
		t.Fatal(err)
	}
	dns.Close()
	for i := range places {
		callee, err = n.Pod(i, sidecars)
		if errors.Is(err, holder.ErrUnable) {
			t.Skip(err)
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(callee.Close)
	}
	var listener net.Listener
	err = callee.namespace.inside(func() (err error) {
		listener, err = net.Listen("tcp4", ":80")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			io.WriteString(conn, conn.RemoteAddr().(*net.TCPAddr).IP.String())
			conn.Close()
		}
	}()
	return places[0], callee
}

// call returns what a caller sees of a port of the second pod.
func call(from cluster.Place, port string, patience time.Duration) string {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	conn, err := from.Dial(ctx, "tcp", net.JoinHostPort(address(1), port))
	if failed, ok := errors.AsType[net.Error](err); ok && failed.Timeout() {
		return "no answer"
	}
	if err != nil {
		return "refused"
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(patience))
	text, err := io.ReadAll(conn)
	switch {
	case err != nil:
		return "accepted, then silent"
	case len(text) == 0:
		return "accepted, then closed"
	}
	return "from " + string(text)
}

func TestPods(t *testing.T) {
	longtest.Skip(t)
	for _, tt := range []struct {
		name                    string
		sidecars                bool
		open, closed, unplugged string
	}{
		{"plain", false, "from 10.77.0.1", "refused", "no answer"},
		{"sidecars", true, "from 127.0.0.6", "accepted, then closed", "accepted, then silent"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			caller, callee := pods(t, tt.sidecars)
			if got := call(caller, "80", 10*time.Second); got != tt.open {
				t.Errorf("an open port: %s, want %s", got, tt.open)
			}
			if got := call(caller, "81", 10*time.Second); got != tt.closed {
				t.Errorf("a closed port: %s, want %s", got, tt.closed)
			}
			if err := callee.Unplug(); err != nil {
				t.Fatal(err)
			}
			if got := call(caller, "80", time.Second); got != tt.unplugged {
				t.Errorf("an unplugged pod: %s, want %s", got, tt.unplugged)
			}
		})
	}
}
