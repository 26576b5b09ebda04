package rival

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/bench/profile"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// Env is where a rival's processes live. Its owner calls Close.
type Env struct {
	Dir       string // for sockets, rules and configurations
	Self      string // this program, which also serves; see serve.go
	Ringlimit string // the ringlimit program
	Redis     string // redis-server; empty: not installed
	// Variables are set for every process, as NAME=value: it has no others.
	Variables []string
	// Profiled says that our own servers are to record what they wait for.
	Profiled bool

	group   launch.Group
	sources []profile.Source
}

// Close ends every process that was started.
func (e *Env) Close() { e.group.Kill() }

// PIDs are the processes that were started.
func (e *Env) PIDs() []int { return e.group.PIDs() }

// Profiles are the processes that can be profiled, as far as they can.
func (e *Env) Profiles() []profile.Source { return e.sources }

func (e *Env) bed() testbed.Bed { return testbed.Bed{Dir: e.Dir, Env: e.Variables, Group: &e.group} }

// child is a process that reports on its standard output.
type child struct{ *launch.Process }

func (e *Env) spawn(args ...string) (*child, error) {
	p, err := e.group.Launch(launch.Command{Args: args, Env: e.Variables})
	return &child{p}, err
}

// patience is how long a cluster may take to form, on a machine with other work.
const patience = time.Minute

// find returns the rest of the last line that begins with prefix.
func (c *child) find(prefix string) (rest string) {
	for line := range strings.Lines(c.Stdout.String()) {
		if after, ok := strings.CutPrefix(line, prefix); ok {
			rest = strings.TrimSpace(after)
		}
	}
	return rest
}

// line waits until find returns something other than previous.
func (c *child) line(ctx context.Context, prefix, previous string) (rest string, err error) {
	err = c.Await(ctx, func(context.Context) error {
		rest = c.find(prefix)
		if rest == previous {
			return fmt.Errorf("it has not printed %q", prefix)
		}
		return nil
	})
	return rest, err
}

// What our own servers print: where their profiles are, if they were told to have
// some, and, when they are ready, where they listen.
const (
	profiles = "profiles "
	serving  = "serving "
)

// serve starts this program as a server of a kind and returns its addresses.
func (e *Env) serve(ctx context.Context, kind string, args ...string) (*child, []string, error) {
	args = append([]string{e.Self, "serve", kind}, args...)
	if e.Profiled {
		args = append(args, "--profile")
	}
	c, err := e.spawn(args...)
	if err != nil {
		return nil, nil, err
	}
	at, err := c.line(ctx, serving, "")
	if err != nil {
		return nil, nil, err
	}
	if addr := c.find(profiles); addr != "" {
		e.sources = append(e.sources, profile.Source{Name: kind + "-" + strconv.Itoa(len(e.sources)), Addr: addr, Kinds: profile.Kinds()})
	}
	return c, strings.Fields(at), nil
}

// heap asks one of our own servers what its heap holds.
func (c *child) heap(ctx context.Context) (int64, error) {
	before := c.find(heapSize)
	if err := c.Signal(syscall.SIGUSR1); err != nil {
		return 0, err
	}
	report, err := c.line(ctx, heapSize, before)
	if err != nil {
		return 0, err
	}
	var count, bytes int64
	_, err = fmt.Sscan(report, &count, &bytes)
	return bytes, err
}

// heapSize is what a server prints before the how-manieth report this is, and the
// bytes of its heap, when it is sent SIGUSR1.
const heapSize = "heap "
