package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/bench/load"
	"github.com/ringlimit/ringlimit/bench/rival"
)

// A worker answers its start and each task. A rival in its own process has no server.
func TestWorker(t *testing.T) {
	var w worker
	var tasks, answers bytes.Buffer
	give := json.NewEncoder(&tasks)
	for range 2 {
		if err := give.Encode(task{Cell: load.Cell{Callers: 8, Keys: "one"}, Slice: 200 * time.Millisecond}); err != nil {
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

// A failingRival answers as it should, except for its 20th check.
type failingRival struct {
	rival.Rival
	allowed bool
	once    error // nil: a wrong verdict instead
}

func (r failingRival) Caller(int) rival.Ask {
	checks := 0
	return func(context.Context, string) (bool, error) {
		time.Sleep(time.Millisecond)
		checks++
		if checks == 20 {
			return r.allowed == (r.once != nil), r.once
		}
		return r.allowed, nil
	}
}

// One error or wrong verdict spoils a turn, even in the lead-in.
func TestWorkerRefusesToCountNonsense(t *testing.T) {
	for want, r := range map[string]failingRival{
		"(broken)":        {allowed: true, once: errors.New("broken")},
		" 1 were denied":  {allowed: true},
		"were denied, 0 ": {allowed: false},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := worker{rival: r, entry: rival.Entry{Refused: !r.allowed}}
			_, err := w.load(t.Context(), task{Cell: load.Cell{Callers: 1, Keys: "one"}, Slice: time.Second})
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		})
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
