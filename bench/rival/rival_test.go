package rival

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/load"
)

// limited is what each contender without processes of its own has to be able to do:
// to admit what is below the limit, and to refuse what is above.
func limited(t *testing.T, r Rival, env *Env) {
	t.Helper()
	if err := r.Start(t.Context(), env); err != nil {
		t.Fatal(err)
	}
	defer r.Stop()
	for key := range 3 {
		admitted := 0
		for i := range 9 {
			allowed, err := r.Caller(i)(t.Context(), load.Name(key))
			if err != nil {
				t.Fatal(err)
			}
			if allowed {
				admitted++
			}
		}
		if admitted != 6 {
			t.Errorf("%s: 9 checks of a limit of 6, %d admitted", load.Name(key), admitted)
		}
	}
}

func TestLimitsInProcess(t *testing.T) {
	for _, e := range All() {
		if e.Kind == InProcess && !e.Refused {
			t.Run(e.Name, func(t *testing.T) { limited(t, e.make(Limit{6, 24 * time.Hour}), nil) })
		}
	}
}

// What a process is told by its environment it is told here, too, and it is the
// process that is counted: nothing stands between.
func TestVariables(t *testing.T) {
	script := filepath.Join(t.TempDir(), "server")
	if err := os.WriteFile(script, []byte("#!/bin/sh\necho \"serving $$/$GOMAXPROCS/$GOGC\"; exec sleep 60\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	env := &Env{Self: script, Variables: []string{"GOMAXPROCS=1", "GOGC=50"}}
	defer env.Close()
	got, err := env.serve(t.Context(), "any")
	if err != nil {
		t.Fatal(err)
	}
	if want := fmt.Sprintf("%d/1/50", env.PIDs()[0]); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestLimitsRedis(t *testing.T) {
	redis, err := exec.LookPath("redis-server")
	if err != nil {
		t.Skip("no redis-server")
	}
	for _, e := range All() {
		if e.Name == "redis" || e.Name == "redis-pipelined" {
			t.Run(e.Name, func(t *testing.T) {
				env := &Env{Dir: t.TempDir(), Redis: redis}
				defer env.Close()
				limited(t, e.make(Limit{6, 24 * time.Hour}), env)
			})
		}
	}
}

func TestNoRedis(t *testing.T) {
	err := (&redisSingle{}).Start(context.Background(), &Env{})
	if err == nil || err.Error() != "redis-server is not installed" {
		t.Errorf("%v", err)
	}
}

// Names are unique, cells can be read, and each entry makes a rival of its own.
func TestList(t *testing.T) {
	seen := map[string]bool{}
	for _, e := range All() {
		if e.Name == "" || e.What == "" || e.Kind == "" || seen[e.Name] {
			t.Errorf("%+v: a name that is not its own, or nothing said", e)
		}
		seen[e.Name] = true
		if e.ForLoad() == e.ForLoad() {
			t.Errorf("%s: one rival for all", e.Name)
		}
		for _, c := range slices.Concat(e.Only, e.Also) {
			if _, err := load.ParseSpread(c.Keys); err != nil || c.Callers < 1 {
				t.Errorf("%s: %+v, %v", e.Name, c, err)
			}
		}
	}
}
