package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/bench/rival"
)

// workerProcess gives tasks to one worker and waits for its answers.
type workerProcess struct {
	entry   rival.Entry
	cmd     *exec.Cmd
	tasks   io.WriteCloser
	answers chan answer // closed when the worker has ended
	log     string
}

// programs are what workers need to know.
type programs struct{ dir, ringlimit, redis string }

const maxProcs = "GOMAXPROCS"

// procsApart is how many threads of each of several processes may run at once: half of
// the machine's, unless the environment says otherwise. A Go process that runs out of
// work lets a thread look for more, on the core that another process wants. On two cores
// every rival is faster so.
func procsApart() int {
	if os.Getenv(maxProcs) != "" {
		return runtime.GOMAXPROCS(0)
	}
	return max(1, runtime.NumCPU()/2)
}

// slack is how much longer than its work a worker may take.
const slack = 3 * time.Minute

// startWorker starts a worker and returns when its rival is ready. A *absentError says that
// the rival cannot be had.
func startWorker(ctx context.Context, e rival.Entry, p programs) (*workerProcess, error) {
	dir := filepath.Join(p.dir, e.Name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	w := &workerProcess{entry: e, answers: make(chan answer, 1), log: filepath.Join(dir, "worker.log")}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	args := []string{"worker", e.Name, "--dir", dir, "--ringlimit", p.ringlimit, "--redis", p.redis}
	w.cmd = exec.Command(self, args...)
	if e.Kind != rival.InProcess {
		w.cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d", maxProcs, procsApart()))
	}
	if err := w.start(); err != nil {
		return nil, err
	}
	if _, err := w.wait(ctx, slack); err != nil {
		w.stop()
		return nil, &absentError{err}
	}
	return w, nil
}

// absentError is why a rival cannot be had.
type absentError struct{ error }

func (w *workerProcess) start() (err error) {
	log, err := os.Create(w.log)
	if err != nil {
		return err
	}
	defer log.Close() // the worker has it
	w.cmd.Stderr = log
	w.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if w.tasks, err = w.cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := w.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := w.cmd.Start(); err != nil {
		return err
	}
	go w.read(out)
	return nil
}

func (w *workerProcess) read(out io.Reader) {
	defer close(w.answers)
	for in := json.NewDecoder(bufio.NewReader(out)); ; {
		var a answer
		if in.Decode(&a) != nil {
			return
		}
		w.answers <- a
	}
}

// do gives a task that should take so long.
func (w *workerProcess) do(ctx context.Context, o task, takes time.Duration) (answer, error) {
	if err := json.NewEncoder(w.tasks).Encode(o); err != nil {
		return answer{}, w.ended()
	}
	return w.wait(ctx, takes+slack)
}

func (w *workerProcess) wait(ctx context.Context, most time.Duration) (answer, error) {
	select {
	case a, ok := <-w.answers:
		if !ok {
			return a, w.ended()
		}
		if a.Error != "" {
			return a, errors.New(a.Error)
		}
		return a, nil
	case <-time.After(most):
		_ = w.cmd.Process.Kill() // its answer would be taken for that to the next task
		return answer{}, fmt.Errorf("no answer within %v", most)
	case <-ctx.Done():
		return answer{}, ctx.Err()
	}
}

func (w *workerProcess) ended() error {
	text, _ := os.ReadFile(w.log)
	const most = 300
	return fmt.Errorf("its process has ended: %s", strings.TrimSpace(string(text[max(0, len(text)-most):])))
}

// stopTimeout is how long a worker may take to end what it started.
const stopTimeout = 10 * time.Second

// stop ends the worker, and with it all that it has started.
func (w *workerProcess) stop() {
	_ = w.tasks.Close()
	kill := time.AfterFunc(stopTimeout, func() { _ = w.cmd.Process.Kill() })
	defer kill.Stop()
	for range w.answers { // until it closes its output
	}
	_ = w.cmd.Wait()
}
