package address

import (
	"net"
	"strings"
)

// Loopback reports whether only this machine can reach host:port, or the text is no such address.
func Loopback(hostPort string) bool {
	host, _, err := net.SplitHostPort(hostPort)
	return err != nil || LoopbackHost(host) // an invalid address has its own error
}

// LoopbackHost does not resolve names, because their addresses can change.
func LoopbackHost(host string) bool {
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || ip != nil && ip.IsLoopback()
}
