package rival

import (
	"context"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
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

	group launch.Group
}

// Close ends every process that was started.
func (e *Env) Close() { e.group.Kill() }

// PIDs are the processes that were started.
func (e *Env) PIDs() []int { return e.group.PIDs() }

func (e *Env) bed() testbed.Bed { return testbed.Bed{Dir: e.Dir, Env: e.Variables, Group: &e.group} }

// patience is how long a cluster may take to form, on a machine with other work.
const patience = time.Minute

// serving is what our own servers print before their address when they are ready.
const serving = "serving "

// serve starts this program as a server of a kind and returns its address.
func (e *Env) serve(ctx context.Context, kind string, args ...string) (address string, err error) {
	server, err := e.group.Launch(launch.Command{Args: append([]string{e.Self, "serve", kind}, args...), Env: e.Variables})
	if err != nil {
		return "", err
	}
	err = server.Await(ctx, func(context.Context) error {
		_, err := fmt.Sscanf(server.Stdout.String(), serving+"%s\n", &address)
		return err
	})
	return address, err
}
