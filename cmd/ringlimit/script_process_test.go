package main

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// background is a ringlimit process that a script has started.
type background struct{ *launch.Process }

// stdout returns the first line that the process has printed, if it is complete, and the rest.
func (p *background) stdout() (first, rest string) {
	text := p.Stdout.String()
	end := strings.IndexByte(text, '\n') + 1
	return text[:end], text[end:]
}

// await waits until done returns true, and fails the script if the process ends first.
func (p *background) await(ts *testscript.TestScript, name, event string, done func() bool) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	err := p.Await(ctx, func(context.Context) error {
		if !done() {
			return fmt.Errorf("%s has not %s", name, event)
		}
		return nil
	})
	if err != nil {
		ts.Fatalf("%v\nThe whole log:\n%s", err, &p.Stderr)
	}
}

// processes is the key of the processes in a script's values.
type processes struct{}

// start is `start [-released] [-nowait] NAME serve|dev ARGUMENT…`. It starts a ringlimit process with checkDeadline.
// Without -nowait, it waits for the first line on stdout, which means that the process is ready.
// With -released, it starts the previous release.
func start(ts *testscript.TestScript, _ bool, args []string) {
	program := "ringlimit"
	if args[0] == "-released" {
		program = *released
		args = args[1:]
	}
	wait := args[0] != "-nowait"
	if !wait {
		args = args[1:]
	}
	command := append([]string{program, args[1], "--deadline", checkDeadline}, args[2:]...)
	var group launch.Group
	ts.Defer(group.Kill)
	started, err := group.Launch(launch.Command{Args: command, Env: environ(ts), Dir: ts.MkAbs(".")})
	ts.Check(err)
	p := &background{started}
	remember(ts, args[0], p)
	if !wait {
		return
	}
	var line string
	p.await(ts, args[0], "printed a line", func() bool {
		line, _ = p.stdout()
		return line != ""
	})
	fmt.Fprint(ts.Stdout(), line)
}

// environ returns the script's RINGLIMIT_ variables, and what a process needs. There is no load
// balancer that would have to notice its stop.
func environ(ts *testscript.TestScript) []string {
	env := []string{"RINGLIMIT_SHUTDOWN_DELAY=1s", "PATH=" + ts.Getenv("PATH"), "HOME=" + ts.Getenv("HOME"), "GOCOVERDIR=" + ts.Getenv("GOCOVERDIR")}
	for _, name := range strings.Fields(ts.Getenv("PASS")) {
		env = append(env, name+"="+ts.Getenv(name))
	}
	return env
}

func remember(ts *testscript.TestScript, name string, p *background) {
	all := ts.Value(processes{}).(map[string]*background)
	all[name] = p
}

func find(ts *testscript.TestScript, name string) *background {
	p := ts.Value(processes{}).(map[string]*background)[name]
	if p == nil {
		ts.Fatalf("no process %s", name)
	}
	return p
}

// signalProcess is `signal NAME TERM|INT|KILL|STOP|CONT|HUP`.
func signalProcess(ts *testscript.TestScript, _ bool, args []string) {
	signals := map[string]syscall.Signal{
		"TERM": syscall.SIGTERM, "INT": syscall.SIGINT, "KILL": syscall.SIGKILL, "STOP": syscall.SIGSTOP, "CONT": syscall.SIGCONT, "HUP": syscall.SIGHUP,
	}
	p := find(ts, args[0])
	if p.Ended() {
		ts.Fatalf("%s has ended:\n%s", args[0], &p.Stderr)
	}
	ts.Check(p.Signal(signals[args[1]]))
}

// logged is `logged NAME PATTERN`. It waits until the log of the process matches.
func logged(ts *testscript.TestScript, _ bool, args []string) {
	p, pattern := find(ts, args[0]), regexp.MustCompile(args[1])
	p.await(ts, args[0], "logged "+args[1], func() bool { return pattern.MatchString(p.Stderr.String()) })
}

// printed is `printed NAME PATTERN`. It waits until what the process has printed after its first
// line matches.
func printed(ts *testscript.TestScript, _ bool, args []string) {
	p, pattern := find(ts, args[0]), regexp.MustCompile(args[1])
	p.await(ts, args[0], "printed "+args[1], func() bool {
		_, rest := p.stdout()
		return pattern.MatchString(rest)
	})
}

// finish is `finish NAME CODE`. It waits for the end of a process, checks its exit code (-1:
// ended by a signal), and prints its output.
func finish(ts *testscript.TestScript, _ bool, args []string) {
	p := find(ts, args[0])
	p.await(ts, args[0], "ended", p.Ended)
	_, rest := p.stdout()
	fmt.Fprint(ts.Stdout(), rest)
	fmt.Fprint(ts.Stderr(), &p.Stderr)
	if got := strconv.Itoa(p.ExitCode()); got != args[1] {
		ts.Fatalf("%s ended with %s, want %s\n%s", args[0], got, args[1], &p.Stderr)
	}
}
