//go:build unix

package manual_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// commandTimeout is long enough to compile ringlimit with an empty build cache.
const commandTimeout = 5 * time.Minute

// shell is a bash process that keeps its directory, variables and jobs between commands.
type shell struct {
	input     io.Writer
	statuses  *os.File // has one line with the exit status of each command
	outputDir string
	commands  int
	isolated  bool // whether the shell has its own network
}

// startShell starts a shell in dir. The shell and everything that it starts end with the test.
func startShell(t *testing.T, dir string) *shell {
	t.Helper()
	sh := &shell{outputDir: t.TempDir()}
	statuses, stdout, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdout.Close()
	t.Cleanup(func() { statuses.Close() })
	sh.statuses = statuses

	args := networkNamespace(t)
	sh.isolated = args != nil
	args = append(args, "bash")
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Env = append(shellEnvironment(t), "CLONE="+dir, "RELEASED="+*released)
	cmd.Stdout = stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	sh.input, err = cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // fails only if all have exited
		_ = cmd.Wait()                                      // reports the signal
	})
	// If the test itself is killed, a watchdog ends the process group. The shell may be busy with a loop.
	if _, _, err := sh.run("( { while kill -0 $PPID; do sleep 1; done; kill -9 0; } & )"); err != nil {
		t.Fatal(err)
	}
	return sh
}

// shellEnvironment returns the environment of the test, with temporary directories and without
// the ringlimit settings of the user who runs the test.
//
//nolint:forbidigo // the shell needs the PATH and Go settings of the user
func shellEnvironment(t *testing.T) []string {
	inherited := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "RINGLIMIT_") || strings.HasPrefix(variable, "STATE_DIRECTORY=")
	})
	bin := t.TempDir()
	return append(inherited,
		"GOBIN="+bin,
		"PATH="+bin+":"+os.Getenv("PATH")+":/usr/sbin",
		"TMPDIR="+t.TempDir(),
		"XDG_STATE_HOME="+t.TempDir(),
		"no_proxy=127.0.0.1",
		"RINGLIMIT_DEADLINE=2s", // on a busy machine, a check can take longer than the default allows
	)
}

// networkNamespace returns a prefix that runs a command with its own loopback interface, so that
// the fixed ports of the pages are free. The prefix is empty if the system does not allow that.
func networkNamespace(t *testing.T) []string {
	prefix := []string{"unshare", "--net"}
	if os.Getuid() != 0 {
		prefix = append(prefix, "--map-current-user", "--keep-caps")
	}
	prefix = append(prefix, "sh", "-c", `ip link set lo up && exec "$0"`)
	probe := exec.Command(prefix[0], append(prefix[1:], "true")...)
	if output, err := probe.CombinedOutput(); err != nil {
		t.Logf("no network namespace, so the ports on this machine have to be free: %v %s", err, output)
		return nil
	}
	return prefix
}

// run runs a command, and returns what it wrote to stdout and stderr, and its exit status.
func (sh *shell) run(command string) (output string, status int, err error) {
	// Each command gets its own file, because a background job keeps writing to the file.
	sh.commands++
	file := filepath.Join(sh.outputDir, fmt.Sprint(sh.commands))
	if _, err := fmt.Fprintf(sh.input, "{\n%s\n} </dev/null >'%s' 2>&1; echo $?\n", command, file); err != nil {
		return "", 0, err
	}
	if err := sh.statuses.SetReadDeadline(time.Now().Add(commandTimeout)); err != nil {
		return "", 0, err
	}
	if _, err := fmt.Fscanln(sh.statuses, &status); err != nil {
		return "", 0, fmt.Errorf("the command did not finish: %w", err)
	}
	content, err := os.ReadFile(file)
	return string(content), status, err
}

// runOnline is like run, but runs the command in the network of the test, where it can download packages.
func (sh *shell) runOnline(command string) (output string, status int, err error) {
	setup, _, err := sh.run(`export -p; printf 'cd %q\n' "$PWD"`)
	if err != nil {
		return "", 0, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", setup+command)
	cmd.WaitDelay = time.Second
	printed, err := cmd.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return string(printed), exit.ExitCode(), nil
	}
	return string(printed), 0, err
}
