package gossip

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringlimit/ringlimit/membership"
)

// Config configures [Start].
type Config struct {
	// Self describes this node. ID, Boot, Owner, Peer, HTTP and Ring are required; State 0 means
	// Joining; Seq and Rules may be 0. Boot must be larger than in any earlier run with this ID,
	// like the start time in nanoseconds. Start sets Gossip.
	Self membership.Member
	// Bind is the host:port to listen on, for TCP and UDP. Port 0 takes a free port, the same for
	// both. Bind may be empty if Transport is set.
	Bind string
	// Advertise is the host:port at which others reach this node; port 0 means the one listened on.
	// It may be empty if Bind is a single address, not "0.0.0.0".
	Advertise string
	// Join lists the gossip addresses of other members: host:port, or only a host or DNS name,
	// whose port is then the same as ours (7703 if ours is any). A name may stand for
	// many addresses, including our own. An entry may be empty, or list several.
	Join []string
	// Elastic says that a platform keeps the name in Join up to date, and reuses addresses. The node then forgets
	// an address when the name stops listing it.
	Elastic bool
	// KeptOut reports whether this node waits because another cluster refuses it. Nodes with another secret or cluster
	// name then get ErrKeptOutToo, so that they do not wait for this node in turn. It may be nil.
	KeptOut func() bool
	// Remembered lists the gossip addresses of earlier members, ip:port each, which are tried like
	// those in Join. One that is damaged is ignored.
	Remembered []string
	// RememberedNames has the names of those members, by address. An address is not dialed any more
	// once its member has been found, there or elsewhere.
	RememberedNames map[string]membership.NodeID
	// Key encrypts all gossip. It has 32 bytes, the same on all nodes. If it is nil, gossip is in
	// plain text, and accepts packets from anybody.
	Key []byte
	// Accept lists all keys that others may use, and Key among them, the latest first. Nil: only Key.
	Accept [][]byte
	// Cluster is a label of at most 255 bytes. Clusters with different labels never mix.
	Cluster string
	// MinLevel is the lowest Level of a member. This node turns away nodes with a lower level, and does not
	// join a cluster that has such a node. See [Gossip.Outdated].
	MinLevel uint8
	// Transport replaces real sockets; nil: real sockets.
	Transport memberlist.Transport
	// ListenAtHome opens the port Self.HomePort, and belongs with Transport. Default: TCP and UDP sockets.
	ListenAtHome func(address string) (memberlist.Transport, error)
	// Lookup resolves DNS names; nil: the system's resolver does.
	Lookup func(ctx context.Context, host string) ([]string, error)
	// Patience returns how much longer to wait for a member before suspecting it. It may be nil.
	Patience func() time.Duration
	// Logger gets warnings and errors; nil: nothing is logged.
	Logger *slog.Logger
}

// check sets defaults. It refuses what memberlist would panic on, or silently replace by
// something else.
func (c *Config) check() error {
	if c.Lookup == nil {
		c.Lookup = net.DefaultResolver.LookupHost
	}
	if c.Patience == nil {
		c.Patience = func() time.Duration { return 0 }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	c.Self.State = cmp.Or(c.Self.State, membership.Joining)
	if c.Self.Boot == 0 {
		return fmt.Errorf("gossip: self: boot: 0, want the start time in nanoseconds")
	}
	for _, m := range []membership.Member{c.Self, c.Self.Rename()} { // it may need the longer ID later
		if _, err := encodeMeta(m); err != nil {
			return fmt.Errorf("gossip: self: %w", err)
		}
	}
	if len(c.Key) != 0 && len(c.Key) != 32 {
		return fmt.Errorf("gossip: key: %d bytes, want 32 or none", len(c.Key))
	}
	if !slices.ContainsFunc(c.Accept, func(key []byte) bool { return bytes.Equal(key, c.Key) }) {
		if len(c.Accept) > 0 {
			return errors.New("gossip: accept: must also list the key")
		}
		if len(c.Key) > 0 {
			c.Accept = [][]byte{c.Key}
		}
	}
	if len(c.Cluster) > memberlist.LabelMaxSize {
		return fmt.Errorf("gossip: cluster: %d bytes, want at most %d", len(c.Cluster), memberlist.LabelMaxSize)
	}
	return nil
}

// remembered returns the addresses in Remembered.
func (c *Config) remembered() []joinAddress {
	var addresses []joinAddress
	for _, text := range c.Remembered {
		addr, err := netip.ParseAddrPort(text)
		if err == nil && addr.Port() != 0 && Reachable(addr.Addr()) == nil {
			addresses = append(addresses, joinAddress{text, addr.Addr().String(), addr.Port()})
		}
	}
	return addresses
}

// memberlistConfig returns the configuration for memberlist.
func (c *Config) memberlistConfig() (*memberlist.Config, error) {
	mc := memberlist.DefaultLANConfig()
	tune(mc)
	mc.Name = nodeName(c.Self)
	mc.Label = c.Cluster
	mc.Transport = c.Transport
	if _, alone := c.Transport.(noNetwork); alone {
		stopTimers(mc)
	}
	if c.Transport != nil && c.Bind == "" && c.Advertise == "" {
		return mc, nil
	}
	bind, err := c.resolveAddress("bind", c.Bind)
	if err != nil {
		return nil, err
	}
	mc.BindAddr, mc.BindPort = bind.Addr().String(), int(bind.Port())
	if c.Advertise == "" {
		if bind.Addr().IsUnspecified() {
			return nil, fmt.Errorf("gossip: advertise: %s listens on every address: set the address (host:port) at which other nodes reach this node", c.Bind)
		}
		return mc, nil
	}
	return mc, c.advertise(mc)
}

func (c *Config) advertise(mc *memberlist.Config) error {
	adv, err := c.resolveAddress("advertise", c.Advertise)
	if err != nil {
		return err
	}
	if adv.Addr().IsUnspecified() {
		return fmt.Errorf("gossip: advertise: %s is not an address that other nodes can reach", c.Advertise)
	}
	mc.AdvertiseAddr, mc.AdvertisePort = adv.Addr().String(), int(adv.Port())
	if adv.Port() == 0 {
		mc.AdvertisePort = mc.BindPort // if this is 0 too, listen sets both
	}
	return nil
}

// resolveAddress resolves host:port. memberlist only takes IP addresses, and listens on all
// addresses if it cannot parse the one that it gets.
func (c *Config) resolveAddress(field, s string) (netip.AddrPort, error) {
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("gossip: %s: %q: want host:port", field, s)
	}
	p, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("gossip: %s: %q: the port is not from 0 to 65535", field, s)
	}
	host = cmp.Or(host, "0.0.0.0")
	ips, err := resolve(context.Background(), c.Lookup, host)
	if err == nil {
		err = Reachable(ips[0])
	}
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("gossip: %s: %w", field, err)
	}
	c.warnOfName(host, ips)
	return netip.AddrPortFrom(ips[0], uint16(p)), nil
}

// warnOfName warns of a name that other nodes may resolve to another address. That is valid in
// a cluster on one machine.
func (c *Config) warnOfName(name string, ips []netip.Addr) {
	_, err := netip.ParseAddr(name)
	switch {
	case err == nil || strings.Contains(name, "localhost"):
	case ips[0].IsLoopback():
		c.Logger.Warn("this name resolves to a loopback address, which other machines cannot reach: use an IP address instead, or set advertise",
			"name", name, "address", ips[0].String())
	case len(ips) > 1 && ips[1].Is4() == ips[0].Is4():
		c.Logger.Warn("this name resolves to several addresses, and only one is used: set the exact address at which other nodes reach this node",
			"name", name, "addresses", fmt.Sprint(ips), "taken", ips[0].String())
	}
}

// sharedPort returns the port of our own gossip. The other nodes usually have the same.
func (c *Config) sharedPort() uint16 {
	for _, s := range []string{c.Advertise, c.Bind} {
		if _, port, err := net.SplitHostPort(s); err == nil {
			if p, _ := strconv.ParseUint(port, 10, 16); p != 0 {
				return uint16(p)
			}
		}
	}
	return defaultPort
}

// resolve returns the addresses of a name or an IP address, IPv4 first.
func resolve(ctx context.Context, lookup func(context.Context, string) ([]string, error), host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, err := lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	var v4, v6 []netip.Addr
	for _, s := range found {
		ip, err := netip.ParseAddr(s)
		switch {
		case err != nil:
		case ip.Unmap().Is4():
			v4 = append(v4, ip.Unmap())
		default:
			v6 = append(v6, ip)
		}
	}
	if len(v4)+len(v6) == 0 {
		return nil, fmt.Errorf("%s has no address", host)
	}
	return append(v4, v6...), nil
}

// nodeName returns the name for memberlist, which is different for each boot. With one name for
// each node, memberlist would refuse a node that returns at another address for a minute, and
// would not report one that restarts at the same address.
func nodeName(m membership.Member) string { return string(m.ID) + "/" + m.Boot.String() }
