package main

import (
	"bytes"
	"encoding/json"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/bench/load"
)

// A worker answers its start and each task. A rival in its own process has no server.
func TestWorker(t *testing.T) {
	var w worker
	var tasks, answers bytes.Buffer
	give := json.NewEncoder(&tasks)
	for range 2 {
		if err := give.Encode(task{Cell: load.Cell{Callers: 8, Keys: "one"}, Warm: 20 * time.Millisecond, Slice: 200 * time.Millisecond}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.run(t.Context(), "ringlimit-owner", &tasks, &answers); err != nil {
		t.Fatal(err)
	}
	got := json.NewDecoder(&answers)
	for i := range 3 {
		var a answer
		if err := got.Decode(&a); err != nil || a.Error != "" {
			t.Fatalf("answer %d: %q, %v", i, a.Error, err)
		}
		if s := a.Sample; i > 0 && (s.Checks == 0 || s.Client == 0 || s.Server != 0) {
			t.Errorf("answer %d: %+v", i, s)
		}
	}
}

// What the environment says to Go's runtime reaches the servers; nothing else does.
func TestRuntimeVariables(t *testing.T) {
	t.Setenv("GOMAXPROCS", "1")
	t.Setenv("GOGC", "")
	t.Setenv("GODEBUG", "madvdontneed=1")
	if got := runtimeVariables(); len(got) != 2 || got[0] != "GOMAXPROCS=1" || got[1] != "GODEBUG=madvdontneed=1" {
		t.Errorf("%q", got)
	}
}
