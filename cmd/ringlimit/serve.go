package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit"
)

func (c *command) serve() *cobra.Command {
	var file string
	var check bool
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run one node",
		Long: `Run one node. The first line of its output has its addresses, and says whether it
serves already, or what it waits for; then another line follows when it serves. While
it waits it gives its share of each limit; see also ringlimit begin.

The node runs until SIGTERM or SIGINT. It then gives its counters to the other
nodes, within --drain-timeout, and answers until they have them. Where there is no
other node, it writes them to --data-dir. If it cannot, it exits with 2.

On SIGTERM it also answers for at least --shutdown-delay, so that load balancers see
in time that it is not ready; where there is no other node, only while somebody asks.
A second signal ends it at once.

What changes in the rule file while the node runs is in force at once, everywhere.
New rules that come with a restart are in force once all nodes have them. SIGHUP
applies the whole file: it also takes back what was changed since by other means.

Every setting is a flag, an environment variable (--data-dir is
RINGLIMIT_DATA_DIR) and a line of the settings file (data_dir: …). A flag counts
more than a variable, a variable more than the file.`,
		Args: exactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			log, err := c.logger(slog.LevelInfo)
			if err != nil {
				return err
			}
			s, from, err := load(cmd.Flags(), c.env, file)
			if err != nil {
				return withCode(exitSettings, err)
			}
			for _, doubt := range s.warnings(from) {
				log.Warn(doubt.Error())
			}
			if check {
				return c.checkSettings(s, from, log)
			}
			return c.serveNode(cmd.Context(), s, from, log, func(ctx context.Context, i *instance, up func(*ringlimit.Node, *listeners)) error {
				if advice := i.identity.Advice(); advice != "" {
					i.log.Info(advice)
				}
				return i.run(ctx, up)
			})
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "settings file, YAML")
	cmd.Flags().BoolVar(&check, "check", false, "only check the settings and the files that they name: open no port, write nothing")
	cmd.Flags().BoolVar(&c.detailedExit, "detailed-exit-codes", false, "exit with 78 if settings or their files are wrong, and with 74 if a stop has left counters, instead of 2")
	defaultSettings().bind(cmd.Flags())
	c.addLogFormat(cmd)
	return cmd
}

func (c *command) checkSettings(s *settings, from origins, log *slog.Logger) error {
	if s.name == "" && s.dataDir != "" {
		s.name = "unnamed" // else one would be written there
	}
	i, err := newInstance(s, from, log)
	if err == nil {
		_, err = i.prepare()
	}
	if err != nil {
		return withCode(exitSettings, err)
	}
	return c.out.print(map[string]bool{"valid": true}, func(w io.Writer) { fmt.Fprintln(w, "the settings and their files are in order") })
}

// serveNode has this process be one node, which run runs.
func (c *command) serveNode(ctx context.Context, s *settings, from origins, log *slog.Logger, run func(context.Context, *instance, func(*ringlimit.Node, *listeners)) error) error {
	// Do this first, because by default SIGHUP ends the process.
	hangup, stop := receiveSIGHUP()
	defer stop()
	i, err := newInstance(s, from, log)
	if err != nil {
		return withCode(exitSettings, err)
	}
	limitMemory(s.memory, i.log)
	i.tracing, i.supervisor = startTracing(c.env, c.traces, i.name, i.log), findSupervisor(c.env)
	defer i.tracing.stop()
	i.sighup, i.shutdownDelay = hangup, s.shutdownDelay
	return run(ctx, i, func(node *ringlimit.Node, d *listeners) {
		if node.Serving() == nil && node.Rules().Empty() {
			i.log.Warn("there are no rules: every request is allowed")
		}
		at := addressesOf(node, d)
		if err := c.out.print(at, at.text); err != nil {
			i.log.Warn("the node runs, but could not print its addresses", "error", err)
		}
	})
}

// addresses are the addresses of a node, with the actual ports.
type addresses struct {
	Name   string `json:"name"`
	HTTP   string `json:"http"`
	GRPC   string `json:"grpc"`
	Peer   string `json:"peer"`
	Gossip string `json:"gossip"`
	Admin  string `json:"admin"`
	SPOE   string `json:"spoe,omitempty"`
	Region string `json:"region,omitempty"`

	Waiting string `json:"waiting,omitempty"` // what for, while the node does not serve yet
}

func addressesOf(node *ringlimit.Node, d *listeners) addresses {
	a := addresses{
		Name:   node.Name(),
		HTTP:   d.http.Addr().String(),
		GRPC:   d.grpc.Addr().String(),
		Peer:   node.PeerAddr(),
		Gossip: node.GossipAddr(),
		Admin:  d.admin.Addr().String(),
		Region: node.RegionAddr(),
	}
	if d.spoe != nil {
		a.SPOE = d.spoe.Addr().String()
	}
	if err := node.Serving(); err != nil {
		a.Waiting = err.Error()
	}
	return a
}

func (a addresses) text(w io.Writer) {
	state, waiting := "is ready", ""
	if a.Waiting != "" {
		state, waiting = "listens", "; it does not serve yet: "+a.Waiting
	}
	others := ""
	if a.SPOE != "" {
		others = ", spoe " + a.SPOE
	}
	if a.Region != "" {
		others += ", region " + a.Region
	}
	fmt.Fprintf(w, "%s %s: http %s, grpc %s, peer %s, gossip %s, admin %s%s%s\n", a.Name, state, a.HTTP, a.GRPC, a.Peer, a.Gossip, a.Admin, others, waiting)
}

// announcedHTTP returns the HTTP address that the node announces: the actual port, at the host
// by which others reach it.
func (s *settings) announcedHTTP(http net.Addr) string {
	_, port, err := net.SplitHostPort(http.String())
	if err != nil || s.advertise == "" {
		return http.String()
	}
	return net.JoinHostPort(s.advertise, port)
}

// overhead is the memory that a node needs in addition to its counters; see docs/configuration.md.
const overhead = 32 << 20

// limitMemory makes the garbage collector keep the process below the memory limit of its
// cgroup, unless GOMEMLIMIT is set. Otherwise the heap could grow to twice what is in use, and
// the kernel would kill a node whose counters are well below --memory.
func limitMemory(counters size, log *slog.Logger) {
	bytes, err := memlimit.Set()
	limit := size(bytes)
	switch {
	case errors.Is(err, memlimit.ErrNoCgroup), errors.Is(err, memlimit.ErrCgroupsNotSupported), err == nil && limit == math.MaxInt64:
		return // there is no limit
	case err != nil:
		log.Warn("cannot find out whether this process's memory is limited; if it is, set GOMEMLIMIT below the limit", "error", err)
	case limit-overhead < counters:
		log.Warn("the counters may take more memory than there is: lower --memory, or raise the limit", "memory", counters.String(), "limit", limit.String())
	default:
		log.Info("the memory of this process is limited", "limit", limit.String())
	}
}
