package rival

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"

	"github.com/ringlimit/ringlimit/bench/baseline"
)

// Serve is a server process of a rival: it prints where it listens, and runs until
// it is killed. It is not for people; see Env.serve.
func Serve(ctx context.Context, out io.Writer, kind string, args []string) error {
	switch kind {
	case "tcp":
		return serveDecider(out, baseline.ServeTCP)
	case "unary":
		return serveDecider(out, baseline.ServeUnary)
	case "mesh":
		return serveMesh(out, args)
	case "gubernator":
		return serveGubernator(ctx, out, args)
	}
	return fmt.Errorf("%q is no kind of server", kind)
}

func serveDecider(out io.Writer, serve func(net.Listener, *baseline.Decider) error) error {
	d, err := baseline.NewDeciderPer(forLoad.Count, forLoad.Window)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fmt.Fprintln(out, serving+l.Addr().String())
	return serve(l, d)
}

// serveMesh is one node of a mesh: its number, then all addresses.
func serveMesh(out io.Writer, args []string) error {
	if len(args) < 2 {
		return errors.New("a node of a mesh needs its number and all addresses")
	}
	self, err := strconv.Atoi(args[0])
	if err != nil || self < 0 || self >= len(args)-1 {
		return fmt.Errorf("%q is no number of a node", args[0])
	}
	return runMesh(out, args[1:], self)
}

func runMesh(out io.Writer, addresses []string, self int) error {
	d, err := baseline.NewDeciderPer(forLoad.Count, forLoad.Window)
	if err != nil {
		return err
	}
	m, err := baseline.NewMesh(d, addresses, self)
	if err != nil {
		return err
	}
	defer m.Close()
	l, err := net.Listen("tcp", addresses[self])
	if err != nil {
		return err
	}
	fmt.Fprintln(out, serving+l.Addr().String())
	return m.Serve(l)
}
