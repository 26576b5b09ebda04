package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/joining"
	"github.com/ringlimit/ringlimit/internal/node/roster"
)

// A second process on a host has the variables of the service, and finds its ports taken. It may be a job, a worker, or the
// new process of an overlapping restart. It joins the service's cluster from free ports, as a spare.

// longestName is the length of the longest name of a node.
const longestName = 64

// mayUseFreePorts reports whether a start that failed with err should be repeated on free ports.
func (c *Config) mayUseFreePorts(err error) bool {
	return c.Instance != nil && c.Instance.MayUseFreePorts && isErrorOf(err, "peer", "gossip")
}

// beginOnFreePorts is begin for a node whose ports are taken. It fails if the node finds no member by the deadline.
func beginOnFreePorts(ctx context.Context, cfg Config, deadline time.Time) (*Node, error) {
	moved := cfg.onFreePorts()
	cfg.Logger.Info("the default ports are taken, so this node joins the cluster from free ports", "name", moved.Name)
	n, err := begin(ctx, moved, deadline)
	if err != nil {
		return nil, err
	}
	if len(n.others()) > 0 || n.joiner.HasServed() && !moved.Forwarder {
		if !cfg.Forwarder {
			cfg.Instance.second = n
		}
		if !cfg.Forwarder && moved.Forwarder {
			cfg.Instance.takenDataDir = cfg.DataDir
		}
		return n, nil
	}
	why := joining.Causes(n.roster.Search().Errors)
	_ = n.Leave(ctx)                   // it has nothing to hand off
	n, err = begin(ctx, cfg, deadline) // the other process may have ended meanwhile
	if failure, ok := errors.AsType[*ConfigError](err); ok {
		failure.Err = fmt.Errorf("found no cluster to join from free ports%s; %w", why, failure.Err)
	}
	return n, err
}

// onFreePorts returns the configuration of a second process. c must have its defaults.
func (c Config) onFreePorts() Config {
	host, port, _ := net.SplitHostPort(c.Gossip)
	c.firstProcess = net.JoinHostPort(cmp.Or(c.Advertise, host), port)
	number, _ := strconv.ParseUint(port, 10, 16) // the settings have been checked
	c.homePort = uint16(number)
	c.Join = slices.Clone(c.Join)
	for i, address := range c.Join {
		if _, _, err := net.SplitHostPort(address); err != nil { // it would get the port of this node
			c.Join[i] = net.JoinHostPort(strings.Trim(address, "[]"), port)
		}
	}
	c.Peer, c.Gossip = roster.WithPortOf(c.Peer, ":0"), roster.WithPortOf(c.Gossip, ":0")

	suffix := "-" + strings.ToLower(rand.Text()[:8])
	c.Name = c.Name[:min(len(c.Name), longestName-len(suffix))] + suffix
	if c.runsAlone() {
		return c // it inherits the data directory; see tenancy
	}
	// The data directory belongs to the first process. Counters that this node took over would no longer be on disk.
	c.Forwarder = c.Forwarder || c.DataDir != ""
	c.DataDir = ""
	return c
}
