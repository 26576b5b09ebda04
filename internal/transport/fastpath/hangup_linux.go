package fastpath

import (
	"crypto/tls"
	"net"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// hangupProbe returns a function that reports whether the client has closed the connection, even if unread bytes are
// waiting. It returns nil if c is not a socket.
func hangupProbe(c net.Conn) func() bool {
	if secured, ok := c.(*tls.Conn); ok {
		c = secured.NetConn()
	}
	socket, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil
	}
	return func() bool {
		hungUp := false
		err := raw.Control(func(fd uintptr) { hungUp = hasHungUp(fd) })
		return hungUp || err != nil
	}
}

// hasHungUp never waits, so it need not tell Go's scheduler about its system call. That would wake the monitor thread
// for every check that is forwarded over a slow network.
func hasHungUp(fd uintptr) bool {
	poll := unix.PollFd{Fd: int32(fd), Events: unix.POLLRDHUP}
	var noWait unix.Timespec
	ready, _, errno := unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&poll)), 1, uintptr(unsafe.Pointer(&noWait)), 0, 0, 0)
	return errno == 0 && ready > 0
}
