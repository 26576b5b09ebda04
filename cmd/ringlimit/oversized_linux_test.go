package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/testkit/hosttest"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
)

// memoryCap is how much memory a process may take, beyond what it has when it is idle, to refuse
// oversized input.
const memoryCap = 64 << 20

// needMemoryFigures skips a test of memory use if /proc does not report the use, or the race detector multiplies it.
func needMemoryFigures(t *testing.T) {
	hosttest.NeedProc(t)
	info, _ := debug.ReadBuildInfo()
	if slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector needs more memory than the cap allows")
	}
}

var cpus = make(chan struct{}, runtime.GOMAXPROCS(0))

// parallelOnOneCPU is t.Parallel for a test that computes rather than waits: only one such test runs on each CPU.
func parallelOnOneCPU(t *testing.T) {
	t.Parallel()
	cpus <- struct{}{}
	t.Cleanup(func() { <-cpus })
}

const (
	testToken  = "0123456789abcdef0123456789abcdef"
	testSecret = "fedcba9876543210fedcba9876543210"
)

// cappedNode is a node in a process of its own, with all ports open and a cap on its memory.
type cappedNode struct {
	launch.Node
	t         *testing.T
	authority *testca.Authority // of regions
	log       *launch.Output
}

// startCappedNode runs command, which is serve or ratelimit, until the test ends.
func startCappedNode(t *testing.T, command string) *cappedNode {
	dir := t.TempDir()
	servertest.WriteFile(t, filepath.Join(dir, "tokens"), testToken)
	servertest.WriteFile(t, filepath.Join(dir, "secret"), testSecret)
	servertest.WriteFile(t, filepath.Join(dir, "rules.yaml"), "regions: {eu: {connect: ['127.0.0.1:1']}}\ntiers: {default: [{name: all, algorithm: token_bucket, limit: 9, window: 1s}]}\n")
	n := &cappedNode{t: t, authority: testca.New()}
	node := launch.RateLimit("ringlimit", dir)
	if command == "serve" {
		ca, cert, key := n.authority.Files(t, dir, "eu")
		node = launch.Serve("ringlimit", "--rules", "rules.yaml", "--spoe", launch.AnyPort, "--region", "eu",
			"--region-listen", launch.AnyPort, "--region-ca", ca, "--region-cert", cert, "--region-key", key)
	} else {
		servertest.Mount(t, dir, "5")
	}
	node = node.With("RINGLIMIT_TOKEN_FILE=tokens", "RINGLIMIT_SECRET_FILE=secret", "RINGLIMIT_NAME=a", "RINGLIMIT_DEADLINE=5s", "GOMAXPROCS=2")
	node.Dir = dir
	var group launch.Group
	t.Cleanup(group.Kill)
	var err error
	n.Node, err = group.StartNode(t.Context(), node)
	if err != nil {
		t.Fatal(err)
	}
	n.log = &n.Stderr
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the node's log:\n%.2000s", n.log)
		}
	})
	n.capMemory()
	return n
}

// capMemory limits the process's data segment, which includes the Go heap. A Go program that
// exceeds the limit dies.
func (n *cappedNode) capMemory() {
	const threadStacks = 64 << 20 // with cgo, each new thread reserves 8 MiB
	limit := uint64(n.memory("VmData") + memoryCap + threadStacks)
	if err := unix.Prlimit(n.PID(), unix.RLIMIT_DATA, &unix.Rlimit{Cur: limit, Max: limit}, nil); err != nil {
		n.t.Fatal(err)
	}
}

// memory returns a field of /proc/PID/status, in bytes.
func (n *cappedNode) memory(field string) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
	match := regexp.MustCompile(field + `:\s*(\d+) kB`).FindSubmatch(status)
	if match == nil {
		n.t.Fatal("the node has died")
	}
	kilobytes, _ := strconv.Atoi(string(match[1]))
	return kilobytes << 10
}

// cpuTime returns how long the threads of the process have run.
func (n *cappedNode) cpuTime() (total time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", n.PID()))
	for _, name := range threads {
		stat, _ := os.ReadFile(name)
		first, _, _ := strings.Cut(string(stat), " ")
		nanoseconds, _ := strconv.ParseInt(first, 10, 64)
		total += time.Duration(nanoseconds)
	}
	return total
}

// expectRefusal sends oversized input, and checks the answer against a pattern. It logs what the
// refusal cost the node.
func (n *cappedNode) expectRefusal(pattern string, send func(*cappedNode) string) {
	peakBefore := n.memory("VmHWM")
	cpuBefore := n.cpuTime()
	answer := send(n)
	cpu := n.cpuTime() - cpuBefore
	grown := n.memory("VmHWM") - peakBefore
	n.t.Logf("%.0f ms of CPU, peak memory +%.0f MiB", cpu.Seconds()*1000, float64(grown)/(1<<20))
	if !regexp.MustCompile(pattern).MatchString(answer) {
		n.t.Errorf("the answer is %.300q, want %s", answer, pattern)
	}
	if grown > memoryCap {
		n.t.Errorf("the peak memory grew by %d MiB", grown>>20)
	}
	if got := servertest.Page(n.t, n.Admin+"/v1/members", ""); !strings.HasPrefix(got, "200") {
		n.t.Errorf("after the refusal the node answers %s", got)
	}
}
