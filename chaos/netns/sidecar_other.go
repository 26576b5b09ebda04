//go:build !linux

package netns

import (
	"net"
	"net/netip"
	"syscall"

	"github.com/ringlimit/ringlimit/chaos/holder"
)

func originalDestination(*net.TCPConn) (netip.AddrPort, error) {
	return netip.AddrPort{}, holder.ErrUnable
}

func markSocket(string, string, syscall.RawConn) error { return holder.ErrUnable }
