package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/server"
	"github.com/ringlimit/ringlimit/internal/server/dev"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

func (c *command) dev() *cobra.Command {
	var o dev.Options
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a local test cluster in one process",
		Long: `Run a local test cluster in one process, until it receives SIGTERM or SIGINT.

Without --container, all nodes listen on loopback. The first node uses ports
7700 (HTTP), 7701 (gRPC), 7702 (peer), 7703 (gossip) and 7704 (admin). The second node's
ports start at 7710, and so on.

To change the rules, edit the rule file or use any node's admin API.`,
		Example: "  ringlimit dev --nodes 5 --rules rules.yaml",
		Args:    exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c.queueOutput()
			log, err := c.logger(devLogLevel{stopping: cmd.Context().Done()})
			if err != nil {
				return err
			}
			audit, err := c.logger(slog.LevelInfo) // changes of rules are logged even here
			if err != nil {
				return err
			}
			if err := validateDev(o); err != nil {
				return err
			}
			cluster, err := dev.New(o, log, audit)
			if err != nil {
				return err
			}
			return cluster.Run(cmd.Context(), func(all []server.Addresses) error {
				return c.out.print(map[string]any{"nodes": all}, func(w io.Writer) { printCluster(w, all) })
			})
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.Nodes, "nodes", 3, "number of nodes")
	f.IntVar(&o.BasePort, "base-port", 7700, "first port of the first node")
	f.StringVar(&o.Rules, "rules", "", "rule file (default: the built-in example)")
	f.BoolVar(&o.SPOE, "spoe", false, "also run the HAProxy agent, on ports 7706, 7716, and so on")
	f.BoolVar(&o.Container, "container", false, "accept connections from outside a Docker or Podman container, without a token; publish the ports only on 127.0.0.1")
	f.DurationVar(&o.Deadline, "deadline", settings.Default().Deadline, "timeout for a check; raise it on a busy machine")
	c.addLogFormat(cmd)
	return cmd
}

// devLogLevel shows warnings until the cluster is told to stop, and only errors after that. All nodes stop at once, so
// each node would otherwise warn that it has lost its peers.
type devLogLevel struct {
	stopping <-chan struct{}
}

// Level implements [slog.Leveler].
func (l devLogLevel) Level() slog.Level {
	select {
	case <-l.stopping:
		return slog.LevelError
	default:
		return slog.LevelWarn
	}
}

const maxDevNodes = 50

func validateDev(o dev.Options) error {
	if o.Nodes < 1 || o.Nodes > maxDevNodes {
		return fmt.Errorf("--nodes: must be from 1 to %d", maxDevNodes)
	}
	if last := 65535 - o.Nodes*dev.PortsPerNode; o.BasePort < 1 || o.BasePort > last {
		return fmt.Errorf("--base-port: must be from 1 to %d for %d nodes", last, o.Nodes)
	}
	if o.Deadline <= 0 {
		return errors.New("--deadline: must be positive")
	}
	if !o.Container {
		return nil
	}
	if err := dev.CheckContainer(); err != nil {
		return fmt.Errorf("--container: %w; remove the flag to listen on loopback", err)
	}
	return nil
}

func printCluster(w io.Writer, all []server.Addresses) {
	rows := [][]string{{"NODE", "HTTP", "GRPC", "PEER", "GOSSIP", "ADMIN"}}
	for _, a := range all {
		rows = append(rows, []string{a.Name, a.HTTP, a.GRPC, a.Peer, a.Gossip, a.Admin})
	}
	table(w, rows)
	fmt.Fprintf(w, `
The nodes share their counters. Send a check to any node:

  curl -d '{"key":"alice"}' -H 'Content-Type: application/json' http://%s/v1/check

Dashboard: http://%s/

Press Ctrl-C to stop.
`, all[len(all)-1].HTTP, all[0].Admin)
}
