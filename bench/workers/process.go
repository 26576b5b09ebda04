package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// A process is the driver's end of a worker.
type process struct {
	cmd     *exec.Cmd
	stderr  launch.Output
	isReady chan struct{}
	isGone  chan struct{}

	isVictim bool // its role has frozen or killed it

	sending sync.Mutex
	orders  *json.Encoder

	mu       sync.Mutex
	jobs     []*job // by ID
	requests int
}

// A job is an order, with the times of its events so far.
type job struct {
	order
	asked, started, ended time.Time
	done                  chan struct{}
}

func startProcess(command launch.Command, s setup) (*process, error) {
	setupJSON, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	p := &process{isReady: make(chan struct{}), isGone: make(chan struct{})}
	p.cmd = exec.Command(command.Args[0], slices.Concat(command.Args[1:], []string{string(setupJSON)})...)
	p.cmd.Env = append([]string{}, command.Env...) // nil would pass on the driver's variables
	p.cmd.Dir = command.Dir
	p.cmd.Stderr = &p.stderr
	input, err := p.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	p.orders = json.NewEncoder(input)
	output, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		defer close(p.isGone)
		err := p.readEvents(output)
		_ = p.cmd.Process.Kill()
		_ = p.cmd.Wait()
		fmt.Fprintln(&p.stderr, "reading its events:", err)
	}()
	return p, nil
}

func (p *process) readEvents(output io.Reader) error {
	lines := bufio.NewReader(output)
	for {
		var event string
		var id int
		var millis int64
		if _, err := fmt.Fscanln(lines, &event, &id, &millis); err != nil {
			return err
		}
		p.record(event, id, time.UnixMilli(millis))
	}
}

func (p *process) record(event string, id int, at time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch event {
	case ready:
		close(p.isReady)
	case requested:
		p.requests++
	case started:
		p.jobs[id].started = at
	case ended:
		p.jobs[id].ended = at
		close(p.jobs[id].done)
	}
}

// do returns when the worker has carried out the order, or ctx has ended.
func (p *process) do(ctx context.Context, o order) {
	j := &job{order: o, asked: time.Now(), done: make(chan struct{})}
	p.mu.Lock()
	j.ID = len(p.jobs)
	p.jobs = append(p.jobs, j)
	p.mu.Unlock()

	p.sending.Lock()
	_ = p.orders.Encode(j.order) // the trial notices a worker that has exited
	p.sending.Unlock()
	select {
	case <-j.done:
	case <-ctx.Done():
	}
}

func (p *process) exitError() error {
	return fmt.Errorf("a worker has exited:\n%s", &p.stderr)
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill()
	<-p.isGone
}
