package admin

import (
	"fmt"
	"net/http"
	"runtime/pprof"
	"strconv"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

// Profiles are written with runtime/pprof, because importing net/http/pprof adds handlers to
// http.DefaultServeMux, which the embedding program may serve to the public.

const maxProfileSeconds = 300

func listProfiles(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintln(w, "profile?seconds=30")
	for _, p := range pprof.Profiles() {
		fmt.Fprintf(w, "%s?debug=1\t%d\n", p.Name(), p.Count())
	}
	return nil
}

// profile writes a named profile; as text if the query has debug=1 or debug=2.
func profile(w http.ResponseWriter, r *http.Request) error {
	p := pprof.Lookup(r.PathValue("name"))
	if p == nil {
		return front.NewProblem(http.StatusNotFound, "", "no such profile; /debug/pprof/ lists the profiles")
	}
	debug, err := queryInt(r, "debug", 0, 0, 2)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	if debug > 0 {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	}
	p.WriteTo(w, debug)
	return nil
}

// cpuProfile profiles the process for ?seconds=30, or until the client disconnects.
func cpuProfile(w http.ResponseWriter, r *http.Request) error {
	seconds, err := queryInt(r, "seconds", 30, 1, maxProfileSeconds)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream") // set first, because the profiler writes to w
	if err := pprof.StartCPUProfile(w); err != nil {
		return front.NewProblem(http.StatusConflict, "", "another profile is being recorded; try again when it has finished")
	}
	defer pprof.StopCPUProfile()
	_ = timing.Sleep(r.Context(), time.Duration(seconds)*time.Second)
	return nil
}

func queryInt(r *http.Request, name string, otherwise, low, high int) (int, error) {
	text := r.URL.Query().Get(name)
	if text == "" {
		return otherwise, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < low || n > high {
		return 0, &limit.InputError{Field: name, Problem: fmt.Sprintf("must be from %d to %d", low, high)}
	}
	return n, nil
}
