//go:build !linux

package fastpath

import "net"

// hangupProbe returns nil, which leaves all connections to net/http: only Linux has POLLRDHUP.
func hangupProbe(net.Conn) func() bool { return nil }
