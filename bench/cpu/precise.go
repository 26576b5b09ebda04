package cpu

import (
	"fmt"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// Precise returns the CPU time that the processes have used. It reads their CPU clocks, which are
// much finer than the 10 ms of /proc. It needs Linux.
func Precise(pids ...int) (sum time.Duration, err error) {
	for _, pid := range pids {
		clock := int32(^pid<<3 | 2) // as clock_getcpuclockid(3) computes it
		var used unix.Timespec
		if err := unix.ClockGettime(clock, &used); err != nil {
			return 0, fmt.Errorf("cannot read the CPU clock of process %d: %w", pid, err)
		}
		sum += time.Duration(used.Nano())
	}
	return sum, nil
}

// Switches returns the context switches, voluntary or not, of the processes' current threads.
func Switches(pids ...int) (sum int64, err error) {
	for _, pid := range pids {
		threads, err := procfs.AllThreads(pid)
		if err != nil {
			return 0, err
		}
		for _, thread := range threads {
			if status, err := thread.NewStatus(); err == nil { // or else the thread has just ended
				sum += int64(status.TotalCtxtSwitches())
			}
		}
	}
	return sum, nil
}
