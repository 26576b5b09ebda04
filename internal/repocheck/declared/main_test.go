package main

import (
	"os"
	"testing"
	"testing/fstest"
)

func TestDeclares(t *testing.T) {
	root := t.TempDir()
	err := os.CopyFS(root, fstest.MapFS{
		"node.go": {Data: []byte(`package ringlimit
			import ("example.com/absent"; "` + module + `/internal/node")
			type Node = node.Node
			type Config struct { node.Node; Tracer absent.Tracer; secret string }
			func start() {}`)},
		"internal/node/node.go": {Data: []byte("package node; type Node struct{}; func (*Node) Check() {}")},
		"tests/only_test.go":    {Data: []byte("package tests; func Helper() {}")},
	})
	if err != nil {
		t.Fatal(err)
	}
	c := newCheckout(root)
	for _, test := range []struct {
		dir, name string
		want      bool
	}{
		{".", "", true},
		{".", "Node", true},
		{".", "Node.Check", true},
		{".", "Config.Check", true},
		{".", "Config.Tracer", true},
		{".", "Config.secret", false},
		{".", "Node.Refund", false},
		{".", "Start", false},
		{".", "start", false},
		{"tests", "", false},
		{"tests", "Helper", false},
		{"absent", "", false},
	} {
		if got := c.declares(test.dir, test.name); got != test.want {
			t.Errorf("declares(%q, %q) = %v, want %v", test.dir, test.name, got, test.want)
		}
	}
}
