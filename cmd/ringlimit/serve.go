package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/server"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/server/statedir"
	"github.com/ringlimit/ringlimit/internal/server/tracing"
)

func (c *command) serve() *cobra.Command {
	var file string
	var check bool
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: `Run a node. The node prints one line with its addresses. If it must wait for other nodes,
that line says why, and a second line follows when the node is ready.

A waiting node rejects checks for the first 10 seconds. After that, it follows each rule's
on_failure setting, which by default allows a fraction of the limit. To end the wait, see
"ringlimit begin".

On SIGTERM or SIGINT, the node hands off its counters to the other nodes and keeps answering
until the handoff is complete. The last node writes its counters to its data directory
instead. If that does not succeed within --drain-timeout, the node exits with 2.

After SIGTERM, the node also keeps answering for at least --shutdown-delay, so that load
balancers can notice that it is not ready. The last node waits only while requests arrive.
A second signal stops the node immediately.

Edits to the rule file apply to the whole cluster immediately. If a node restarts with a
changed file, the change applies once all nodes have that file. SIGHUP makes the node
read the file at once. Only what has changed in the file is applied.

Each setting is available as a flag (--data-dir), an environment variable
(RINGLIMIT_DATA_DIR) and a key in the settings file (data_dir). Flags override environment
variables, and environment variables override the file.`,
		Example: `  ringlimit serve --rules rules.yaml --data-dir /var/lib/ringlimit
  ringlimit serve --config ringlimit.yaml --check`,
		Args: func(cmd *cobra.Command, args []string) error { return withCode(exitSettings, exactArgs(0)(cmd, args)) },
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !check {
				c.queueOutput()
			}
			log, err := c.logger(slog.LevelInfo)
			if err != nil {
				return withCode(exitSettings, err)
			}
			unknown := c.checkVariables(check, log)
			s := settings.Default()
			if err := errors.Join(unknown, s.Load(cmd.Flags(), c.env, file)); err != nil {
				return withCode(exitSettings, err)
			}
			for _, warning := range s.Warnings() {
				log.Warn(warning.Error())
			}
			if check {
				return c.checkSettings(s, log)
			}
			s.UseDefaultDataDir(c.env, statedir.Listener("serve", s.HTTP))
			return c.runServer(cmd.Context(), s, tracing.Options{}, func(opts server.Options) (*server.Server, error) {
				opts.Log = log
				return server.New(s, opts)
			})
		},
	}
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return withCode(exitSettings, flagError(cmd, err)) })
	cmd.Flags().StringVar(&file, "config", "", "YAML settings file")
	cmd.Flags().BoolVar(&check, "check", false, "validate the settings and the files that they refer to, then exit without opening ports or writing files")
	cmd.Flags().Bool(detailedExitFlag, false, "exit with 78 instead of 2 if a setting or file is invalid; exit with 74 if some counters could not be handed off or saved at shutdown")
	settings.Default().Bind(cmd.Flags())
	c.addLogFormat(cmd)
	return cmd
}

// checkVariables returns an error for unknown variables if check is set, and otherwise logs them. They must not keep a
// node from starting after an upgrade, or from reloading: systemd runs --check for that, with MAINPID set.
func (c *command) checkVariables(check bool, log *slog.Logger) error {
	unknown := settings.UnknownVariables(os.Environ())
	_, reloading := c.env("MAINPID")
	if check && !reloading {
		return errors.Join(unknown...)
	}
	for _, err := range unknown {
		log.Warn(err.Error())
	}
	return nil
}

func (c *command) checkSettings(s *settings.Settings, log *slog.Logger) error {
	if s.Name == "" && s.DataDir != "" {
		s.Name = "unnamed" // otherwise an ID would be written to the data directory
	}
	if _, err := server.New(s, server.Options{Log: log}); err != nil {
		return withCode(exitSettings, err)
	}
	return c.out.print(map[string]bool{"valid": true}, func(w io.Writer) { fmt.Fprintln(w, "the settings and their files are valid") })
}

// runServer runs the only server of this process. It sets up what belongs to the whole process: SIGHUP, the garbage
// collector, tracing and the notifications to systemd.
func (c *command) runServer(ctx context.Context, s *settings.Settings, traces tracing.Options, newServer func(server.Options) (*server.Server, error)) error {
	// Do this first, because by default SIGHUP ends the process.
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	defer signal.Stop(hangup)

	announce := func(srv *server.Server) { c.announce(srv, s.CallerLimits) }
	srv, err := newServer(server.Options{Reload: hangup, OnUp: announce})
	if err != nil {
		return withCode(exitSettings, err)
	}
	limitMemory(s.Memory, srv.Log())
	stopTuning := c.tuneCollector(srv.Queued)
	defer stopTuning()
	srv.Tracer = tracing.New(c.env, traces, srv.Name(), srv.Log())
	defer srv.Tracer.Stop()
	stopNotifying := findSupervisor(c.env).follow(func() string { return condition(srv) })
	defer stopNotifying()

	err = srv.Run(ctx)
	if _, ok := errors.AsType[*server.CountersLeftError](err); ok {
		return withCode(exitCountersLeft, err)
	}
	return err
}

// announce prints the addresses of a server whose node has started.
func (c *command) announce(srv *server.Server, callerLimits bool) {
	if node := srv.Node(); node.Serving() == nil && node.Rules().Empty() {
		logNoRules(srv, callerLimits)
	}
	at := srv.Addresses()
	_ = c.out.print(at, func(w io.Writer) { printAddresses(w, at) }) // writing to the queue cannot fail
}

// logNoRules warns only if nothing can limit a request. A node that serves stores needs no rules.
func logNoRules(srv *server.Server, callerLimits bool) {
	if callerLimits {
		srv.Log().Info("there are no rules: only bans and the limits that callers send apply")
		return
	}
	message := "there are no rules: every request is allowed"
	if srv.Node().Rules().Lists().HasBans() {
		message += " unless it is blocked"
	}
	srv.Log().Warn(message)
}

func printAddresses(w io.Writer, a server.Addresses) {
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
