package fastpath

import (
	"crypto/tls"
	"net"
	"syscall"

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
		err := raw.Control(func(fd uintptr) {
			ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
			hungUp = err == nil && ready > 0
		})
		return hungUp || err != nil
	}
}
