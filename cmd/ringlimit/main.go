// Command ringlimit runs the nodes of a rate-limiting cluster, and sends requests to them.
// It holds only flags, help and output, and what belongs to the process as a whole. Package internal/server runs a node.
//
//	main.go              from arguments to exit code
//	entrypoint.go        chooses what a container runs
//	serve.go, dev.go     runs one node, or a whole cluster in one process
//	ratelimit.go         runs one node in Envoy mode
//	supervisor.go        notifies systemd
//	plan*.go             replays access logs, without a cluster
//	check.go, rules.go … commands that send requests to a running node
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	_ "time/tzdata" // rules name time zones, which small containers may lack

	"github.com/spf13/cobra"

	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/server"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

func main() { os.Exit(process()) }

// process runs the command and returns its exit code. The first SIGINT or SIGTERM stops it
// properly, the second one at once.
func process() int {
	other := otherProgram(os.Args)
	if other != "" {
		err := syscall.Exec(other, os.Args[1:], os.Environ()) // returns only if it fails
		fmt.Fprintf(os.Stderr, "ringlimit: cannot run %s: %v\n", other, err)
		return exitError
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	signals := make(chan os.Signal, 2) // room for both, however fast they come
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		if <-signals == os.Interrupt {
			cancel(server.ErrInterrupted)
		}
		cancel(nil)
		<-signals
		os.Exit(exitError)
	}()
	c := newCommand(os.LookupEnv, os.Stdout, os.Stderr)
	c.ownsProcess = true
	return c.run(ctx, commandLine(os.Args, os.LookupEnv))
}

// The exit codes. exitNo is only for results, so that scripts can tell a denial or a difference
// from a failure.
const (
	exitOK    = 0
	exitNo    = 1
	exitError = 2

	// These take the place of exitError for supervisors that ask for them. They are those of sysexits.h.
	exitCountersLeft = 74
	exitSettings     = 78 // to start again does not help
)

// codedError is an error with a detailed exit code.
type codedError struct {
	error
	code int
}

func (e codedError) Unwrap() error { return e.error }

func withCode(code int, err error) error {
	if err == nil {
		return nil
	}
	return codedError{err, code}
}

// These errors end a command that has printed its result, if the result was "no".
var (
	errDenied    = errors.New("denied")
	errDiffers   = errors.New("differs")
	errUnhealthy = errors.New("unhealthy")
)

// command has what all subcommands share: the environment, the outputs, and common flags.
type command struct {
	env       settings.Env
	out       printer
	stderr    io.Writer
	logFormat string
	admin     adminFlags
	server    serverFlags

	ownsProcess bool               // false in tests that run several commands in one process
	queues      []*logqueue.Writer // see queueOutput
}

func newCommand(env settings.Env, stdout, stderr io.Writer) *command {
	return &command{env: env, out: printer{w: stdout, format: textFormat}, stderr: stderr}
}

// run executes a command line, and returns the exit code. It returns when everything that it
// started has ended.
func (c *command) run(ctx context.Context, args []string) int {
	defer c.flushOutput()
	root := c.root()
	root.SetArgs(args)
	root.SetOut(c.out.w)
	root.SetErr(c.stderr)
	err := root.ExecuteContext(ctx)
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, errDenied), errors.Is(err, errDiffers), errors.Is(err, errUnhealthy):
		return exitNo
	}
	c.fail(err, args)
	if coded, ok := errors.AsType[codedError](err); ok && asksForDetailedExit(args) {
		return coded.code
	}
	return exitError
}

func (c *command) root() *cobra.Command {
	var version bool
	root := &cobra.Command{
		Use:   "ringlimit",
		Short: "A distributed rate limiter that needs no database",
		Long: `ringlimit is a distributed rate limiter that needs no database. This command runs nodes,
sends checks, manages rules and inspects a running cluster.

Exit codes: 0 for success, 1 for a negative result (a denied check, rules that differ, or
an unhealthy cluster), and 2 for an error.`,
		Example: `  ringlimit dev
  ringlimit check alice
  ringlimit status`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          subcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if version {
				return c.printVersion()
			}
			return cmd.Help()
		},
	}
	root.Flags().BoolVar(&version, "version", false, "print the version")
	root.SetFlagErrorFunc(flagError)
	root.PersistentFlags().Var(&c.out.format, "output", "output format: text or json")
	root.AddCommand(c.dev(), c.serve(), c.ratelimit(), c.check(), c.usage(), c.reset(), c.rules(), c.ban(), c.unban(), c.bans(), c.raise(), c.raises(), c.status(), c.ready(), c.top(), c.members(), c.locate(), c.begin(), c.backup(), c.restore(), c.plan(), c.createSecret(), c.version())
	acceptSpellings(root)
	return root
}

// fail prints an error: to stdout with --output json, for scripts, and otherwise to stderr. It
// also looks for --output in args, because parsing may have failed before that flag.
func (c *command) fail(err error, args []string) {
	if c.out.format == jsonFormat || asksForJSON(args) {
		_ = c.out.json(struct {
			Error string `json:"error"`
		}{err.Error()})
		return
	}
	fmt.Fprintln(c.stderr, "ringlimit:", err)
}

func asksForJSON(args []string) bool {
	for i, a := range args {
		if a == "--output=json" || a == "--output" && i+1 < len(args) && args[i+1] == "json" {
			return true
		}
	}
	return false
}

const detailedExitFlag = "detailed-exit-codes"

// asksForDetailedExit looks for the flag in args, because parsing may have failed before it got there.
func asksForDetailedExit(args []string) bool {
	asks := false
	for _, arg := range args {
		name, value, hasValue := strings.Cut(arg, "=")
		if name == "--"+detailedExitFlag {
			on, _ := strconv.ParseBool(settings.NormalizeBool(value))
			asks = on || !hasValue
		}
	}
	return asks
}

// logger returns a logger that writes to stderr, so that stdout only has results.
func (c *command) logger(level slog.Leveler) (*slog.Logger, error) {
	options := &slog.HandlerOptions{Level: level}
	switch c.logFormat {
	case "text":
		return logqueue.NewLogger(c.stderr, func(w io.Writer) slog.Handler { return slog.NewTextHandler(w, options) }), nil
	case "json":
		return logqueue.NewLogger(c.stderr, func(w io.Writer) slog.Handler { return slog.NewJSONHandler(w, options) }), nil
	}
	return nil, fmt.Errorf("--log-format: %q is unknown; it must be text or json", c.logFormat)
}

func (c *command) addLogFormat(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.logFormat, "log-format", "text", "format of the log on stderr: text or json")
}
