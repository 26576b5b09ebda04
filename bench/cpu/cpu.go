// Package cpu reads what processes have used and done.
package cpu

import (
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// Self is the time that this process has used, in user mode and in the kernel.
func Self() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0 // there is no such error for oneself
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// Memory is what several processes have resident, in bytes.
func Memory(pids ...int) (sum int64, err error) {
	for _, pid := range pids {
		process, err := procfs.NewProc(pid)
		if err != nil {
			return 0, err
		}
		status, err := process.NewStatus()
		if err != nil {
			return 0, err
		}
		sum += int64(status.VmRSS)
	}
	return sum, nil
}
