package settings

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// hostPort is the address in a setting.
type hostPort struct{ setting, address string }

func (s *Settings) addresses() []hostPort {
	all := append(s.clientAddresses(), hostPort{"peer", s.Peer}, hostPort{"gossip", s.Gossip})
	return append(all, s.adminAddresses()...)
}

func (s *Settings) adminAddresses() []hostPort {
	if s.embedded {
		return nil
	}
	return []hostPort{{"admin", s.Admin}}
}

// clientAddresses returns the addresses at which clients send checks.
func (s *Settings) clientAddresses() []hostPort {
	if s.embedded {
		return nil
	}
	all := []hostPort{{"http", s.HTTP}, {"grpc", s.GRPC}}
	if s.SPOE != "" {
		all = append(all, hostPort{"spoe", s.SPOE})
	}
	return all
}

func (a hostPort) check() error {
	_, port, err := net.SplitHostPort(a.address)
	if err != nil {
		return fmt.Errorf("%q is not an address; write it like %s", a.address, a.suggestion())
	}
	// The net package takes an empty port for any free one, but a template probably lacks a value.
	if _, err := net.LookupPort("tcp", port); err != nil || port == "" {
		return fmt.Errorf("%q has no port from 0 to 65535", a.address)
	}
	return nil
}

// SuggestAddress returns the host:port that was probably meant by an invalid value of a setting: a URL, only a
// port or a host, or an IPv6 address without brackets.
func SuggestAddress(setting, value string) string { return hostPort{setting, value}.suggestion() }

func (a hostPort) suggestion() string {
	text := a.address
	if scheme, rest, isURL := strings.Cut(text, "://"); isURL && (scheme == "http" || scheme == "https") {
		text, _, _ = strings.Cut(rest, "/")
	}
	if _, port, err := net.SplitHostPort(text); err == nil && !strings.Contains(port, "/") {
		return text
	}
	if _, err := strconv.ParseUint(text, 10, 16); err == nil {
		return net.JoinHostPort("127.0.0.1", text)
	}
	if colon := strings.LastIndexByte(text, ':'); colon > 0 {
		if ip, err := netip.ParseAddr(text[:colon]); err == nil {
			return net.JoinHostPort(ip.String(), text[colon+1:])
		}
	}
	host := strings.Trim(text, "[]")
	if host == "" || strings.ContainsAny(host, " /") {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, a.usualPort())
}

// usualPort returns the port in the setting's default. For join and advertise that is the
// gossip port.
func (a hostPort) usualPort() string {
	defaults := Default()
	defaults.SPOE = "127.0.0.1:7706"
	for _, usual := range defaults.addresses() {
		if usual.setting == a.setting || usual.setting == "gossip" && (a.setting == "join" || a.setting == "advertise") {
			_, port, _ := net.SplitHostPort(usual.address)
			return port
		}
	}
	return "7700"
}

// checkHost checks an address that is only a host.
func (a hostPort) checkHost() error {
	host, _, err := net.SplitHostPort(a.suggestion())
	if a.address == "" || net.ParseIP(a.address) != nil || err == nil && host == a.address {
		return nil
	}
	return fmt.Errorf("%q must be a host without a port; write it like %s", a.address, host)
}
