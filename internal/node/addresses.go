package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/internal/transport/ownaddress"
)

// The parts of the default addresses.
const (
	loopback          = "127.0.0.1"
	defaultPeerPort   = "7702"
	defaultGossipPort = "7703"
)

// completeAddresses fills in the addresses that a node with a join list lacks, so that the nodes in that list can reach
// it. It must run before setDefaults. A node without a secret keeps the default addresses, which are on loopback.
func (c *Config) completeAddresses(ctx context.Context) error {
	c.setLookupDefaults()
	lacksListener := c.Peer == "" || c.Gossip == ""
	lacksAdvertise := c.Advertise == "" && (isWildcard(c.Peer) || isWildcard(c.Gossip))
	if len(c.Join) == 0 || len(c.Secrets) == 0 || !lacksListener && !lacksAdvertise {
		return nil
	}
	host := c.givenHost()
	if host == "" {
		peers := ownaddress.Resolve(ctx, c.Join, c.Lookup)
		host = loopback
		if !peers.OnLoopback() {
			if err := c.chooseAddress(peers); err != nil {
				return err
			}
			host = c.chosen.String()
		}
	}
	if !address.LoopbackHost(host) {
		listenHost := host
		if c.Advertise != "" {
			listenHost = "" // the advertised host may belong to a NAT gateway
		}
		setDefault(&c.Peer, net.JoinHostPort(listenHost, defaultPeerPort))
		setDefault(&c.Gossip, net.JoinHostPort(listenHost, defaultGossipPort))
	}
	if lacksAdvertise {
		c.Advertise = host
	}
	if isWildcard(c.HTTP) {
		_, port, _ := net.SplitHostPort(c.HTTP)
		c.HTTP = net.JoinHostPort(host, port)
	}
	return nil
}

// chooseAddress chooses the machine's address at which the peers most likely reach it.
func (c *Config) chooseAddress(peers ownaddress.Peers) (err error) {
	c.chosen, err = c.machine().Choose(peers)
	if ambiguous, ok := errors.AsType[*ownaddress.AmbiguousError](err); ok {
		c.chosen = ambiguous.Candidates[0]
		c.otherAddresses = ambiguous.Candidates[1:]
		return nil
	}
	if err != nil {
		return &ConfigError{"advertise", fmt.Errorf("%w; set it to the address at which they reach this node", err)}
	}
	return nil
}

// logGuessedAddress says which address the node has taken, if several fit equally well.
func (c *Config) logGuessedAddress() {
	if len(c.otherAddresses) > 0 {
		c.Logger.Info("this machine has several addresses that the other nodes may reach; set advertise to choose another",
			"address", c.chosen, "others", c.otherAddresses)
	}
}

// givenHost returns the host at which the configuration says that other nodes reach this node, or "".
func (c *Config) givenHost() string {
	if c.Advertise != "" {
		return c.Advertise
	}
	for _, listener := range []string{c.Gossip, c.Peer} {
		host, _, err := net.SplitHostPort(listener)
		if err == nil && !isWildcard(listener) {
			return host
		}
	}
	return ""
}

// isWildcard reports whether a listen address, such as ":7702", stands for all of the machine's addresses.
func isWildcard(hostPort string) bool {
	host, _, err := net.SplitHostPort(hostPort)
	if err != nil {
		return false
	}
	ip, _ := netip.ParseAddr(host)
	return host == "" || ip.IsUnspecified()
}
