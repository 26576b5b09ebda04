// Package launch runs real processes for tests, benchmarks and the chaos harness. It starts ringlimit nodes and other
// programs, waits until they are ready, keeps their output, and makes sure that they end.
//
// It knows ringlimit only by its flags, variables and ports, so it can also run earlier releases.
package launch

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// A Command describes a process.
type Command struct {
	// Args has the program and its arguments.
	Args []string

	// Env has variables as NAME=value; the last value of a name wins. The process inherits no variables, because
	// those of the caller must not change what is tested. By default, its PATH has only the system's directories.
	Env []string

	// Dir is the working directory. If it is empty, the process has that of the caller.
	Dir string

	// Log is a file to which all output is appended. If it is empty, the output is kept in the [Process].
	Log string
}

// Process is a program that was started. It is safe for concurrent use.
type Process struct {
	Stdout, Stderr Output // empty if the command has a Log

	cmd  *exec.Cmd
	done chan struct{} // closed once the process is gone and waited for
}

// noDefaultDataDir keeps a process from finding the counters of an earlier process. Version 0.8.0 would take
// RINGLIMIT_DATA_DIR=none for a path.
const noDefaultDataDir = "STATE_DIRECTORY=/dev/null"

func start(c Command) (*Process, error) {
	cmd := exec.Command(c.Args[0], c.Args[1:]...)
	p := &Process{cmd: cmd, done: make(chan struct{})}
	cmd.Env = append([]string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", noDefaultDataDir}, c.Env...)
	cmd.Dir = c.Dir
	cmd.WaitDelay = 5 * time.Second // a child of the process may keep its output open
	cmd.SysProcAttr = attributes()
	cmd.Stdout, cmd.Stderr = &p.Stdout, &p.Stderr
	if c.Log != "" {
		log, err := os.OpenFile(c.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			return nil, err
		}
		defer log.Close() // the process has its own descriptor
		cmd.Stdout, cmd.Stderr = log, log
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("cannot start %s: %w", c.Args[0], err)
	}
	go func() {
		_ = cmd.Wait() // how it ended is in ProcessState
		close(p.done)
	}()
	return p, nil
}

// PID returns the process ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Signal sends a signal. It does nothing if the process has ended.
func (p *Process) Signal(s syscall.Signal) error {
	err := p.cmd.Process.Signal(s)
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}

// Done is closed when the process has ended, and all of its output has been read.
func (p *Process) Done() <-chan struct{} { return p.done }

// Ended reports whether Done is closed.
func (p *Process) Ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// ExitCode returns -1 if a signal ended the process. Call it only after Done.
func (p *Process) ExitCode() int { return p.cmd.ProcessState.ExitCode() }

// Output is what a process has written to one stream. It is safe for concurrent use.
type Output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *Output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// Group ends all the processes that were started through it. The zero value is ready to use.
type Group struct {
	mu    sync.Mutex
	all   []*Process
	ended bool
}

// ErrEnded means that a Group cannot start a process, because Kill was called.
var ErrEnded = errors.New("the run is over; nothing more is started")

// Launch starts a process, and does not wait for it.
func (g *Group) Launch(c Command) (*Process, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ended {
		return nil, ErrEnded
	}
	p, err := start(c)
	if err == nil {
		g.all = append(g.all, p)
	}
	return p, err
}

// Start launches a program whose output is appended to the file log.
func (g *Group) Start(log, name string, args ...string) (*Process, error) {
	return g.Launch(Command{Args: append([]string{name}, args...), Log: log})
}

// PIDs returns the IDs of all processes, in the order in which they were started.
func (g *Group) PIDs() (pids []int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range g.all {
		pids = append(pids, p.PID())
	}
	return pids
}

// Kill ends all processes at once, and waits until they are gone. Afterwards, the group starts no more.
func (g *Group) Kill() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ended = true
	for _, p := range g.all {
		_ = p.Signal(syscall.SIGKILL)
	}
	for _, p := range g.all {
		<-p.done
	}
}
