package netns

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// originalDestination returns the destination that a connection had before nftables redirected it.
func originalDestination(conn *net.TCPConn) (netip.AddrPort, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return netip.AddrPort{}, err
	}
	// Package unix has no getsockopt for a sockaddr_in, but an IPv6Mreq begins with as many plain bytes.
	var option *unix.IPv6Mreq
	controlErr := raw.Control(func(fd uintptr) {
		option, err = unix.GetsockoptIPv6Mreq(int(fd), unix.SOL_IP, unix.SO_ORIGINAL_DST)
	})
	if err := errors.Join(controlErr, err); err != nil {
		return netip.AddrPort{}, err
	}
	port, ip := option.Multiaddr[2:4], option.Multiaddr[4:8]
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte(ip)), binary.BigEndian.Uint16(port)), nil
}

func markSocket(_, _ string, raw syscall.RawConn) (err error) {
	controlErr := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_MARK, sidecarMark)
	})
	return errors.Join(controlErr, err)
}
