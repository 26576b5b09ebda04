package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/bench/cpu"
	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/bench/load"
	"github.com/ringlimit/ringlimit/bench/report"
	"github.com/ringlimit/ringlimit/bench/rival"
)

// Each rival has a worker: a process that starts it, asks it when it is told to, and
// is the client whose processor time counts. So no rival's memory is another's
// garbage to collect. Tasks come as JSON lines and are answered in order.

// task is what a worker is told to do: a piece of load.
type task struct {
	Cell  load.Cell     `json:"cell"`
	Slice time.Duration `json:"slice"`
}

// answer is its answer. The first one, to no task, says whether the rival is there.
type answer struct {
	Error  string        `json:"error,omitempty"`
	Sample report.Sample `json:"sample"`
}

func workerCommand() *cobra.Command {
	var w worker
	cmd := &cobra.Command{
		Use: "worker RIVAL", Hidden: true, Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			// Ctrl-C goes to the whole group of processes; our parent ends us.
			signal.Ignore(syscall.SIGINT)
			return w.run(cmd.Context(), args[0], os.Stdin, os.Stdout)
		},
	}
	cmd.Flags().StringVar(&w.env.Dir, "dir", "", "folder for logs and sockets")
	cmd.Flags().StringVar(&w.env.Ringlimit, "ringlimit", "", "the ringlimit program")
	cmd.Flags().StringVar(&w.env.Redis, "redis", "", "redis-server")
	return cmd
}

type worker struct {
	env   rival.Env
	entry rival.Entry
	rival rival.Rival
}

// run carries out tasks until there are no more.
func (w *worker) run(ctx context.Context, name string, in io.Reader, out io.Writer) error {
	defer w.env.Close()
	say := json.NewEncoder(out)
	if err := w.start(ctx, name); err != nil {
		return say.Encode(answer{Error: err.Error()})
	}
	defer w.rival.Stop()
	if err := say.Encode(answer{}); err != nil {
		return err
	}
	for tasks := json.NewDecoder(in); ; {
		var o task
		if err := tasks.Decode(&o); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		sample, err := w.load(ctx, o)
		a := answer{Sample: sample}
		if err != nil {
			a = answer{Error: err.Error()}
		}
		if err := say.Encode(a); err != nil {
			return err
		}
	}
}

func (w *worker) start(ctx context.Context, name string) (err error) {
	all := rival.All()
	i := slices.IndexFunc(all, func(e rival.Entry) bool { return e.Name == name })
	if i < 0 {
		return fmt.Errorf("there is no rival %q", name)
	}
	w.entry = all[i]
	if w.env.Self, err = os.Executable(); err != nil {
		return err
	}
	w.env.Variables = runtimeVariables()
	w.rival = w.entry.ForLoad()
	return w.rival.Start(ctx, &w.env)
}

// runtimeVariables are those of our environment that Go's runtime reads: a worker has
// them anyway, and a server without them would run under other terms.
func runtimeVariables() (set []string) {
	for _, name := range []string{maxProcs, "GOGC", "GODEBUG"} {
		if value := os.Getenv(name); value != "" {
			set = append(set, name+"="+value)
		}
	}
	return set
}

func (w *worker) load(ctx context.Context, o task) (s report.Sample, err error) {
	count, err := load.ParseSpread(o.Cell.Keys)
	if err != nil {
		return s, err
	}
	checkers := make([]traffic.Checker, o.Cell.Callers)
	for i := range checkers {
		ctx, done := context.WithCancel(ctx) // as a request has: a common one would be a common lock
		defer done()
		ask := w.rival.Caller(i)
		checkers[i] = func(key string) (traffic.Outcome, error) { return traffic.OutcomeOf(ask(ctx, key)) }
	}
	turn := traffic.Turn{Names: load.NewKeys(count), Slice: o.Slice, TimeEvery: w.entry.Timed()}
	runtime.GC() // none of what was before is to be collected within the slice
	got, tally, err := turn.Run(ctx, checkers, w.usage)
	if err != nil {
		return s, err
	}
	// One error or wrong verdict spoils the turn, because a limiter that does not answer is fast.
	right := tally.Allowed
	if w.entry.Refused {
		right = tally.Denied
	}
	if right != tally.Total() {
		return s, errors.New(tally.String())
	}
	return report.Sample{Checks: int64(got.Checks), Took: got.Took, P50: got.P50, P99: got.P99, Client: got.Caller, Server: got.Server}, nil
}

func (w *worker) usage() (u traffic.Usage, err error) {
	u.Caller = cpu.Self()
	u.Server, err = cpu.Precise(w.env.PIDs()...)
	return u, err
}
