package gateways

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cluster"
)

// When a node leaves, HAProxy asks another one about every request that it has not answered. The nodes are far away,
// so that there always are such requests.
func TestLeavingNodesLetNothingPassBySPOE(t *testing.T) {
	t.Parallel()
	needReal(t)
	l := newLand(t)
	n := newNodes(t, l, "--shutdown-delay=3s") // the harness's 1s may end before HAProxy's next health check
	app := l.serve(t, &http.Server{Handler: http.HandlerFunc(application)})
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	var c crowd
	for _, g := range all() {
		if g.port != spoePort || g.missing() != nil {
			continue // TestClients reports what is missing
		}
		var far []string
		for _, address := range n.addresses(&g) {
			far = append(far, l.delay(t, address))
		}
		g.edits = []string{ // so that a busy machine causes no timeouts
			"timeout hello 250ms", "timeout hello 5s",
			"timeout processing 500ms", "timeout processing 5s",
			"timeout connect 250ms", "timeout connect 5s\n    timeout check 5s", // HAProxy 3 uses it for the hello, too
		}
		g.around = "global\n    nbthread 1\nFILE" // so that all clients share one pool of connections, on any machine
		r := g.start(t, l, open, app, far...)
		tr := &traffic{gateway: &g, whenGone: open, client: l.client(t), url: r.url, seen: map[string]int{}}
		for range 16 {
			running.Go(func() { tr.run(ctx) })
		}
		c = append(c, tr)
	}
	c.flows(t)
	for _, node := range n.all {
		c.during(t, "restart of "+node.Name, 0, func() {
			n.end(t, (*cluster.Node).Terminate, node)
			n.start(t, node)
		})
	}
}

// delay returns an address that passes connections on to target, and holds back what is sent to it.
func (l *land) delay(t *testing.T, target string) (address string) {
	t.Helper()
	listener, err := net.Listen("tcp", net.JoinHostPort(l.host(t), spoePort))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			go relay(near, target)
		}
	}()
	return listener.Addr().String()
}

func relay(near net.Conn, target string) {
	defer near.Close()
	far, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	go func() {
		defer far.Close()
		io.Copy(slowWriter{far}, near)
	}()
	io.Copy(near, far)
}

type slowWriter struct{ to io.Writer }

func (w slowWriter) Write(p []byte) (int, error) {
	time.Sleep(30 * time.Millisecond)
	return w.to.Write(p)
}
