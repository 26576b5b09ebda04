package main

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// The commands on real nodes, in small.
func TestCluster(t *testing.T) {
	program, err := launch.Build(t.Context(), "..", filepath.Join(t.TempDir(), "ringlimit"))
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		args []string
		want string
	}{
		{[]string{"join", "--ringlimit", program, "--counters", "500"}, "a third node joins two with 500 counters"},
		{[]string{"disk", "--counters", "5000", "--rounds", "1", "--slice", "1s", "--pause", "0s"}, "the slowest check while it writes 5000 counters"},
	} {
		t.Run(tt.args[0], func(t *testing.T) {
			t.Parallel()
			var out bytes.Buffer
			cmd := new(options).command()
			cmd.SetOut(&out)
			cmd.SetArgs(tt.args)
			if err := cmd.ExecuteContext(t.Context()); err != nil || !strings.Contains(out.String(), tt.want) {
				t.Errorf("%v: %s", err, out.String())
			}
		})
	}
}
