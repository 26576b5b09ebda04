package netns

import (
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// inside runs f on a thread that is in the namespace.
func (h namespace) inside(f func() error) error {
	theirs, err := os.Open(h.Path())
	if err != nil {
		return err
	}
	defer theirs.Close()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	ours, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer ours.Close()
	if err := unix.Setns(int(theirs.Fd()), unix.CLONE_NEWNET); err != nil {
		return os.NewSyscallError("setns", err)
	}
	defer func() {
		if err := unix.Setns(int(ours.Fd()), unix.CLONE_NEWNET); err != nil {
			panic("a thread is lost in another network namespace: " + err.Error())
		}
	}()
	return f()
}
