package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/prometheus/procfs"

	"github.com/ringlimit/ringlimit/bench/cpu"
	"github.com/ringlimit/ringlimit/internal/base/verdicts"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/limiter"
)

const (
	singleChecks = 100
	connectTime  = time.Second // for the connections that the first check did not need
)

// measureSingle runs this program again, as one instance.
func measureSingle(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, self, "--single")
	cmd.Env = append(cmd.Environ(), "RINGLIMIT_DATA_DIR=none")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}

// reportOwnCosts opens a Limiter, and prints what this process has needed.
func reportOwnCosts(ctx context.Context) error {
	before, err := ownStatus()
	if err != nil {
		return err
	}
	rl, err := limiter.Open(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = rl.Close() }() // it has nothing to hand off
	policy := rl.Policy("single", 100, time.Minute)
	if err := checkNewKeys(ctx, policy, "first", 1); err != nil {
		return err
	}
	if err := wait.Sleep(ctx, connectTime); err != nil {
		return err
	}
	start, err := cpu.Precise(os.Getpid())
	if err != nil {
		return err
	}
	if err := checkNewKeys(ctx, policy, "later", singleChecks); err != nil {
		return err
	}
	after, err := ownStatus()
	if err != nil {
		return err
	}
	connections, err := mostConnections()
	if err != nil {
		return err
	}
	fmt.Println("one instance as its own process:")
	fmt.Printf("  CPU time from exec until a second after the first answer: %.1f ms (target 50)\n", start.Seconds()*1000)
	fmt.Printf("  private memory after %d checks: %.1f MiB, of which %.1f MiB since Open\n",
		singleChecks, mebibytes(after.RssAnon), mebibytes(after.RssAnon)-mebibytes(before.RssAnon))
	fmt.Printf("  resident memory, with the program's code: %.1f MiB, of which %.1f MiB since Open (target 5)\n",
		mebibytes(after.VmRSS), mebibytes(after.VmRSS)-mebibytes(before.VmRSS))
	fmt.Printf("  connections per server: %d (target 2)\n", connections)
	return nil
}

func checkNewKeys(ctx context.Context, policy *limiter.Policy, prefix string, n int) error {
	for i := range n {
		v, err := policy.Allow(ctx, fmt.Sprint(prefix, i))
		if err != nil {
			return err
		}
		if !verdicts.ByOwner(v.Source) {
			return fmt.Errorf("a check was decided by %v", v.Source)
		}
	}
	return nil
}

func ownStatus() (procfs.ProcStatus, error) {
	self, err := procfs.Self()
	if err != nil {
		return procfs.ProcStatus{}, err
	}
	return self.NewStatus()
}

func mebibytes(bytes uint64) float64 { return float64(bytes) / (1 << 20) }
