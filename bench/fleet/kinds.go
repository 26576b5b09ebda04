package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/ringlimit/ringlimit/bench/internal/servers"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// These are the kinds of processes that a fleet can have.
const (
	serve    = "serve"    // ringlimit serve
	embedded = "embedded" // instances that form a cluster
	separate = "separate" // the same instances, and three servers
)

// command returns the command for a process of the fleet.
func (f *fleet) command(i int) (launch.Command, error) {
	var seeds []string
	for seed := range seedNodes {
		seeds = append(seeds, gossipAddress(seed))
	}
	if f.kind == serve {
		command := launch.Serve(f.binary, "--name", fmt.Sprint("n", i),
			"--rules", f.Path("rules.yaml"), "--secret-file", f.Path("secret"),
			"--gossip", gossipAddress(i), "--admin", adminAddress(i), "--http", httpAddress(i))
		for _, seed := range seeds {
			command.Args = append(command.Args, "--join", seed)
		}
		return command, nil
	}
	self, err := os.Executable()
	command := launch.Command{Args: []string{self, "--instance", fmt.Sprint(i)}}
	if f.kind == separate {
		return command.With("RINGLIMIT_SERVERS="+servers.List(), "RINGLIMIT_NAMESPACE=none"), err
	}
	return command.With(fmt.Sprint("RINGLIMIT_NAME=n", i), "RINGLIMIT_SECRET_FILE="+f.Path("secret"),
		"RINGLIMIT_JOIN="+strings.Join(seeds, ","), "RINGLIMIT_GOSSIP="+gossipAddress(i), "RINGLIMIT_PEER="+launch.AnyPort), err
}
