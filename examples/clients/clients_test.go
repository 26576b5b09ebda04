package clients

import (
	"context"
	"flag"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/rules"
)

var runReal = flag.Bool("real", false, "install what the program needs, and run it; needs python3")

func TestProgram(t *testing.T) {
	if !*runReal {
		t.Skip("installs packages: go test ./examples/clients -real")
	}
	address, root := serve(t), t.TempDir() // a copy, so that the repository gets no packages
	for _, folder := range []string{"api", "examples/clients"} {
		if err := os.CopyFS(filepath.Join(root, folder), os.DirFS("../../"+folder)); err != nil {
			t.Fatal(err)
		}
	}
	dir := filepath.Join(root, "examples/clients/python")
	shell(t, dir, "python3 -m venv venv && venv/bin/pip install -q -r requirements.txt")
	for _, want := range []string{`^allowed, 1 left\n$`, `^allowed, 0 left\n$`, `^denied by charges, retry in 1[78]\d\d s\n$`} {
		got := shell(t, dir, "venv/bin/python check.py "+address+" alice")
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%q, want %s", got, want)
		}
	}
}

func shell(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// serve returns the gRPC address of a node that admits two charges an hour.
func serve(t *testing.T) string {
	node, err := node.Start(t.Context(), node.Config{
		Name: "node", Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0",
		Rules: rulestest.MustNew(rules.Tier("default", rules.PerHour("charges", 2).For("POST /v1/charges"))),
	})
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpcfront.New(grpcfront.Config{Checker: node})
	go server.Serve(l)
	t.Cleanup(func() {
		server.Stop(t.Context())
		node.Leave(context.Background())
	})
	return l.Addr().String()
}
