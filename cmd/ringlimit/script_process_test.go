package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
)

// background is a ringlimit process that a script has started.
type background struct {
	cmd    *exec.Cmd
	stdout servertest.Buffer // without the first line
	stderr servertest.Buffer
	ended  chan error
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
	arguments := append([]string{args[1], "--deadline", checkDeadline}, args[2:]...)
	p := &background{cmd: exec.Command(program, arguments...), ended: make(chan error, 1)}
	p.cmd.Dir = ts.MkAbs(".")
	p.cmd.Env = environ(ts)
	p.cmd.Stderr = &p.stderr
	pipe, err := p.cmd.StdoutPipe()
	ts.Check(err)
	ts.Check(p.cmd.Start())
	first := make(chan string, 1)
	go p.follow(pipe, first)
	ts.Defer(func() { p.cmd.Process.Kill(); <-p.ended; p.ended <- nil })
	remember(ts, args[0], p)
	if !wait {
		return
	}
	select {
	case line := <-first:
		if line == "" {
			ts.Fatalf("%s ended before it was ready:\n%s", args[0], &p.stderr)
		}
		fmt.Fprint(ts.Stdout(), line)
	case <-time.After(patience):
		ts.Fatalf("%s is not ready:\n%s", args[0], &p.stderr)
	}
}

// follow reads stdout to its end, and waits for the process.
func (p *background) follow(pipe io.Reader, first chan<- string) {
	r := bufio.NewReader(pipe)
	line, _ := r.ReadString('\n')
	first <- line
	io.Copy(&p.stdout, r)
	p.ended <- p.cmd.Wait()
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
	ts.Check(find(ts, args[0]).cmd.Process.Signal(signals[args[1]]))
}

// logged is `logged NAME PATTERN`. It waits until the log of the process matches.
func logged(ts *testscript.TestScript, _ bool, args []string) {
	awaitOutput(ts, &find(ts, args[0]).stderr, args)
}

// printed is `printed NAME PATTERN`. It waits until what the process has printed after its first
// line matches.
func printed(ts *testscript.TestScript, _ bool, args []string) {
	awaitOutput(ts, &find(ts, args[0]).stdout, args)
}

func awaitOutput(ts *testscript.TestScript, b *servertest.Buffer, args []string) {
	pattern := regexp.MustCompile(args[1])
	again := time.NewTicker(10 * time.Millisecond)
	defer again.Stop()
	for deadline := time.Now().Add(patience); !pattern.MatchString(b.String()); <-again.C {
		if time.Now().After(deadline) {
			ts.Fatalf("%s has not said %s:\n%s", args[0], pattern, b)
		}
	}
}

// finish is `finish NAME CODE`. It waits for the end of a process, checks its exit code (-1:
// ended by a signal), and prints its output.
func finish(ts *testscript.TestScript, _ bool, args []string) {
	p := find(ts, args[0])
	var err error
	select {
	case err = <-p.ended:
	case <-time.After(patience):
		ts.Fatalf("%s does not end:\n%s", args[0], &p.stderr)
	}
	p.ended <- nil // for the Defer of start
	fmt.Fprint(ts.Stdout(), p.stdout.String())
	fmt.Fprint(ts.Stderr(), p.stderr.String())
	if got := howEnded(err); got != args[1] {
		ts.Fatalf("%s ended with %s, want %s\n%s", args[0], got, args[1], &p.stderr)
	}
}

func howEnded(err error) string {
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return strconv.Itoa(exit.ExitCode())
	}
	return "0"
}
