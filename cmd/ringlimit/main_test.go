package main

import (
	"context"
	"flag"
	"io"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

func TestScripts(t *testing.T) {
	runScripts(t, "testdata/script")
}

// The scripts in testdata/script/long wait for several seconds while nodes join or leave.
func TestLongScripts(t *testing.T) {
	longtest.Skip(t)
	runScripts(t, "testdata/script/long")
}

var released = flag.String("released", "", "the absolute `path` of the previous release's ringlimit program")

// The scripts in testdata/script/upgrade also start the previous release.
func TestUpgradeScripts(t *testing.T) {
	if *released == "" {
		t.Skip("needs -released; .ci/run upgrade builds the previous release and runs this test")
	}
	runScripts(t, "testdata/script/upgrade")
}

func runScripts(t *testing.T, dir string) {
	t.Parallel()
	examples, err := filepath.Abs("../../examples")
	if err != nil {
		t.Fatal(err)
	}
	testscript.Run(t, testscript.Params{
		Dir:                dir,
		RequireUniqueNames: true,
		Setup: func(env *testscript.Env) error {
			env.Setenv("EXAMPLES", examples)
			env.Setenv("RELEASED", *released)
			env.Values[processes{}] = map[string]*background{}
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"ports":      ports.command,
			"exits":      exits,
			"eventually": eventually,
			"start":      start,
			"signal":     signalProcess,
			"finish":     finish,
			"logged":     logged,
			"printed":    printed,
			"http":       httpCall,
			"capture":    capture,
		},
	})
}

// run executes a command line in this process.
func run(ctx context.Context, args []string, env settings.Env, stdout, stderr io.Writer) int {
	return newCommand(env, stdout, stderr).run(ctx, args)
}
